package stages

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// maxRecentlyReady limits how many clusters beyond maxFailures status.rollout.recentlyReady names.
const maxRecentlyReady = 100

// trackRecoveries updates status.recentlyReady, so that a moment of readiness does not restart a deadline. It returns the entry
// of each cluster that has lost readiness since the last evaluation. unready is from that evaluation.
func (e *evaluation) trackRecoveries(unready map[string]fleet.UnreadyCluster) map[string]fleet.RecentlyReadyCluster {
	if e.deadline == 0 {
		return nil
	}
	before := make(map[string]fleet.RecentlyReadyCluster, len(e.before.RecentlyReady))
	for _, r := range e.before.RecentlyReady {
		before[r.Name] = r
	}
	lost := map[string]fleet.RecentlyReadyCluster{}
	var list []fleet.RecentlyReadyCluster
	for _, s := range e.stages {
		// Without this limit, ordinary Pod restarts would fail a version that waits for its approval for days.
		stableAfter := max(e.deadline, duration(s.Soak))
		for _, c := range s.members {
			name := c.Key().String()
			r := before[name]
			if u, wasUnready := unready[name]; wasUnready && c.stopsDeadline() {
				r = fleet.RecentlyReadyCluster{Name: name, Since: metav1.NewTime(ceil(e.Now)), UsedSeconds: e.usedSeconds(u), Recovered: u.Recovered || u.Recovering}
			}
			switch {
			case r.UsedSeconds == 0 && !r.Recovered, e.Now.Sub(r.Since.Time) >= stableAfter:
			case c.stopsDeadline():
				list = append(list, r)
			default:
				lost[name] = r
			}
		}
	}
	slices.SortFunc(list, func(a, b fleet.RecentlyReadyCluster) int {
		return cmp.Or(cmp.Compare(b.UsedSeconds, a.UsedSeconds), cmp.Compare(a.Name, b.Name))
	})
	e.status.RecentlyReady = list[:min(len(list), MaxFailures(e.strategy, len(e.Placements))+maxRecentlyReady)]
	return lost
}

// usedSeconds returns how much of its deadline a cluster has used when it becomes ready.
func (e *evaluation) usedSeconds(u fleet.UnreadyCluster) int64 {
	switch {
	case u.Failed:
		return int64(e.deadline / time.Second)
	case u.WaitingForAgent:
		return u.UsedSeconds
	case u.Recovering && !u.Recovered:
		return 0
	}
	// The cluster may have been ready while no controller was running.
	watched := min(ceil(e.Now).Sub(u.Since.Time), e.Now.Sub(e.Resumed))
	unready := max(0, watched-e.timeRun(u))
	if unready > e.deadline { // the deadline was extended, because the cluster's state was unknown
		return u.UsedSeconds
	}
	return u.UsedSeconds + int64(unready/time.Second)
}

// timeRun returns how long restarted containers have run since the deadline started. A recovery refunds it.
func (e *evaluation) timeRun(u fleet.UnreadyCluster) time.Duration {
	ran := time.Duration(u.RanSeconds) * time.Second
	if u.RecoveringSince != nil {
		ran += max(0, ceil(e.Now).Sub(u.RecoveringSince.Time))
	}
	return ran
}

func (e *evaluation) setRecovering(u *fleet.UnreadyCluster, recovering bool) {
	u.Recovering = recovering
	switch {
	case !u.Recovered: // the first recovery refunds everything
	case !recovering:
		u.RanSeconds = int64(e.timeRun(*u) / time.Second)
		u.RecoveringSince = nil
	case u.RecoveringSince == nil:
		u.RecoveringSince = new(metav1.NewTime(ceil(e.Now)))
	}
}
