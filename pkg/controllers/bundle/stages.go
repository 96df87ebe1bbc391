package bundle

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/bdstatus"
	"github.com/rancher/fleet/pkg/internal/revision"
	"github.com/rancher/fleet/pkg/internal/stages"
	"github.com/rancher/fleet/pkg/target"
)

// offlineHeartbeats is one more than the hub waits for before it marks a cluster offline.
const offlineHeartbeats = 4

// rolloutState is the latest status.rollout of a Bundle. The stored one lags, because status writes are spaced out.
type rolloutState struct {
	bundle  types.UID
	status  *fleet.RolloutStatus
	resumed time.Time
}

// advanceStages sets in.stages. It reports whether it has requested a rollback, which requeues the Bundle.
func (h *handler) advanceStages(in *input) (rollingBack bool, err error) {
	hist, stored := in.history, in.history.stored
	key := stored.Namespace + "/" + stored.Name
	state := h.state.bundles.get(key).rollout
	if state.bundle != stored.UID {
		state = rolloutState{bundle: stored.UID, status: stored.Status.Rollout, resumed: h.Clock.Now()}
	}
	switch {
	case stages.Enabled(in.bundle.Spec.RolloutStrategy):
		version := hist.version
		if rev := revision.Find(hist.revisions, hist.rollback.To); rev != nil {
			version = rev.Spec.Version // it was never good, so it passes the stages too
		}
		in.stages, err = stages.Evaluate(stages.Input{
			Bundle: in.bundle, Placements: placements(in), Refused: refusedPlacements(in),
			Version: version, Good: hist.isGood(in.revision), Previous: state.status,
			Now: h.Clock.Now(), Resumed: state.resumed, OfflineAfter: offlineHeartbeats * h.Config.Get().AgentHeartbeatInterval.Duration,
		})
		if err != nil {
			return false, &finalError{reason: "InvalidRollout", err: err}
		}
	case hist.rollback.To > 0 && stages.Enabled(stored.Spec.RolloutStrategy):
		in.stages.Status = stages.RolledBack(state.status, hist.version, hist.rollbackSummary()+"; waiting for a new version")
	}
	state.status = in.stages.Status
	h.state.bundles.update(key, func(s *bundleState) { s.rollout = state })
	if in.stages.RequeueAfter > 0 {
		h.Bundles.EnqueueAfter(stored.Namespace, stored.Name, in.stages.RequeueAfter)
	}
	if in.stages.Failure == "" || in.bundle.Spec.RolloutStrategy.OnFailure != fleet.OnFailureRollback {
		return false, nil
	}
	obstacle, err := h.rollbackObstacle(hist)
	switch {
	case err != nil:
		return false, err
	case obstacle != "":
		in.stages.Status = in.stages.Status.DeepCopy()
		in.stages.Status.Message = "not rolled back, because " + obstacle + "; " + in.stages.Status.Message
		return false, nil
	}
	return true, h.requestRollback(in, hist.lastGood().Revision, fleet.BundleReasonRolloutFailed, in.stages.Failure)
}

// refusedPlacements returns the connected, unpaused clusters whose options cannot be computed.
func refusedPlacements(in *input) (list []target.Placement) {
	for _, t := range target.Refused(in.facts, in.refusals) {
		if !isOffline(t.Cluster) && !t.Cluster.Spec.Paused {
			list = append(list, target.Placement{Target: t})
		}
	}
	return list
}

// rollbackObstacle returns why a failed version cannot be rolled back automatically, or an empty string.
func (h *handler) rollbackObstacle(hist history) (string, error) {
	good := hist.lastGood()
	switch {
	case hist.undone() || hist.rollback.To > 0:
		return "a user has chosen this version with `fleet bundle rollback`", nil
	case good == nil:
		return "there is no good version", nil
	}
	_, err := h.versionAt(hist, good.Revision)
	if refused, ok := errors.AsType[*finalError](err); ok {
		h.Bundles.EnqueueAfter(hist.stored.Namespace, hist.stored.Name, refusalRetry)
		return fmt.Sprintf("revision %d is refused: %v", good.Revision, refused), nil
	}
	return "", err
}

// keepGoodVersion reconciles the clusters behind a closed gate with the last good revision, if they have that one or none.
// New clusters so get a version, and the others get none of the settings and copies that apply without a rollout.
func (h *handler) keepGoodVersion(in *input) (outcome, error) {
	last := in.history.lastGood()
	if len(in.stages.Closed) == 0 || in.stages.Status.Finished || last == nil {
		return outcome{}, nil
	}
	good, err := h.prepare(in.history, last.Revision, in.still)
	if _, refused := errors.AsType[*finalError](err); refused {
		return outcome{}, nil // new clusters wait
	} else if err != nil || good == nil {
		return outcome{}, err
	}
	good.targets = slices.DeleteFunc(good.targets, func(t target.Target) bool {
		bd := good.places[t.Key()].deployment
		return !in.stages.Closed.Has(t.Key()) || bd != nil && (bdstatus.Held(bd) || cmp.Or(bd.Spec.DeploymentID, t.DeploymentID) != t.DeploymentID)
	})
	good.bundle.Spec.RolloutStrategy = &fleet.RolloutStrategy{MaxNew: in.bundle.Spec.RolloutStrategy.MaxNew}
	out, err := h.roll(good)
	for _, t := range good.targets {
		p := good.places[t.Key()]
		p.keepsGood, in.places[t.Key()] = true, p
	}
	return out, err
}

// rollStages is roll for both sides of the gate.
func (h *handler) rollStages(in *input) (outcome, error) {
	kept, err := h.keepGoodVersion(in)
	if err != nil {
		return kept, err
	}
	out, err := h.roll(in)
	out.created, out.retry = out.created+kept.created, errors.Join(out.retry, kept.retry)
	out.more, out.behind, out.queued = out.more || kept.more, out.behind || kept.behind, out.queued || kept.queued
	return out, err
}

// withStages adds what the rollout waits for to the Ready condition.
func withStages(in *input, ready bool, reason, message string) (bool, string, string) {
	status := cmp.Or(in.stages.Status, &fleet.RolloutStatus{})
	if status.Reason == "" || status.Reason == stages.ReasonRolledBack || status.Reason == stages.ReasonProgressing && len(in.stages.Closed) == 0 {
		return ready, reason, message
	}
	if status.Reason != stages.ReasonProgressing && reason != fleet.BundleDeploymentReasonHeldAfterRestore {
		return false, status.Reason, status.Message
	}
	return false, reason, status.Message + "; " + message
}
