package verdict

// This file adds what only a Bundle's status.rollout shows.

import (
	"fmt"
	"slices"
	"time"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/plural"
	"github.com/rancher/fleet/pkg/status/soak"
)

// withRestartedSoak names the exit that has restarted a soak, and raises the level of a wait once that soak is reported. A bundle
// that is ready stays healthy, because commands wait for that level.
func (v Verdict) withRestartedSoak(b *fleet.Bundle) Verdict {
	stage := soak.Restarted(b)
	if stage == nil || v.Outdated {
		return v
	}
	onlySoaks := b.Status.Rollout.Reason == fleet.BundleReasonSoaking && b.Status.Rollout.Obstacle == nil && v.Level <= Waiting
	if exit := soak.LastExit(*stage); onlySoaks && stage.State == fleet.StageSoaking && v.Headline == "" {
		v.Headline = fmt.Sprintf("%s%s; the soak has restarted %s", soak.ShortExit(exit), onClusters(b, exit.Cluster, 0), plural.Count(stage.SoakRestarts, "time"))
	}
	if v.Level == Waiting && soak.Problem(b) != "" {
		v.Level = LevelOf(soak.ReasonRestarting)
	}
	return v
}

// withRunningSoak adds the soak that the rollout waits for, unless the message also has another cause.
func (v Verdict) withRunningSoak(b *fleet.Bundle) Verdict {
	isSoaking := v.State == fleet.BundleReasonSoaking && !v.Outdated
	if isSoaking && !slices.ContainsFunc(SummaryOf(b).NonReadyResources, HasProblem) {
		v.Soak = soak.Of(b)
	}
	return v
}

// At returns the verdict with the time left of its soak in the headline. A stored message can only have the time of its end.
func (v Verdict) At(now time.Time) Verdict {
	switch left := v.Soak.TimeLeft(now); {
	case left == "":
	case v.Headline == "":
		v.Headline = v.Soak.Describe(now)
	default:
		v.Headline = join(v.Headline, "the soak ends in "+left)
	}
	v.Soak = soak.Running{}
	return v
}

// stageMessage is StageMessage for the most urgent cluster.
func stageMessage(b *fleet.Bundle) string { return StageMessage(b, mostUrgent(SummaryOf(b))) }

// StageMessage is empty unless the cluster of an entry only waits for a stage. It does not name that cluster, which would read as
// one of the stage's.
func StageMessage(b *fleet.Bundle, entry fleet.NonReadyResource) string {
	if causes := StoredCauses(entry); b.Status.Rollout == nil || causes.Problem.Reason != "" || causes.Wait.Reason != gate {
		return ""
	}
	return b.Status.Rollout.Message
}

// withExitFirst returns the Bundle that a source's headline starts with. Among those that soak, it prefers one that an exit has
// restarted. first may be nil.
func withExitFirst(bundles []*fleet.Bundle, first *fleet.Bundle) *fleet.Bundle {
	if first == nil || soak.Restarted(first) != nil || OfBundle(first).State != fleet.BundleReasonSoaking {
		return first
	}
	restarted := slices.DeleteFunc(slices.Clone(bundles), func(b *fleet.Bundle) bool { return soak.Restarted(b) == nil || OfBundle(b).Headline == "" })
	if len(restarted) == 0 {
		return first
	}
	return slices.MinFunc(restarted, compareBundles)
}
