package bundle

import (
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/internal/backoff"
	"github.com/rancher/fleet/pkg/internal/revision"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/policy"
	"github.com/rancher/fleet/pkg/shard"
	"github.com/rancher/fleet/pkg/target"
)

// maxRounds is how many rounds of a rollout are made in one run, before its status is written and other bundles get the
// worker.
const maxRounds = 10

// minRounds applies while Bundles wait in the writeQueue. With short turns, they reach each cluster at about the same time, so
// its status is written less often.
const minRounds = 2

// finalError is something that trying again does not mend: a change of the bundle, or of what it names, does.
type finalError struct {
	reason string
	err    error
}

func (e *finalError) Error() string { return e.err.Error() }

func (e *finalError) Unwrap() error { return e.err }

// deploy is one look at a bundle.
func (h *handler) deploy(bundle *fleet.Bundle) error {
	err := h.deployAll(bundle)
	var final *finalError
	if errors.As(err, &final) {
		return h.reportTrouble(bundle, final)
	}
	return err
}

func (h *handler) deployAll(bundle *fleet.Bundle) error {
	if err := h.Shard.Check(bundle); err != nil {
		return &finalError{reason: shard.ReasonUnknown, err: err}
	}
	still, err := h.judgeAgent(bundle)
	if err != nil {
		return err
	}
	hist, err := h.observeHistory(bundle)
	if err != nil {
		return err
	}
	in, err := h.prepare(hist, hist.rollback.To, still)
	if err != nil || in == nil {
		return h.asRefusal(hist, err)
	}
	// A version that cannot be recorded is still deployed.
	if err = h.record(in); err != nil {
		err = fmt.Errorf("recording the version for rollbacks: %w", err)
		h.Events.Event(bundle, corev1.EventTypeWarning, "FailedToRecordRevision", err.Error())
	}
	return errors.Join(h.deliver(in), err)
}

// prepare observes and checks everything that is needed to deploy a revision, or the Bundle's spec for the number 0, and
// creates its Content. It returns nil if the cache is incomplete; a watch event follows then.
func (h *handler) prepare(hist history, number int64, still bool) (*input, error) {
	v, err := h.versionAt(hist, number)
	if err != nil {
		return nil, err
	}
	in, err := h.observe(v)
	if err != nil {
		return nil, err
	}
	key := v.bundle.Namespace + "/" + v.bundle.Name
	if !h.coverage.Covers(key, in.existing) {
		return nil, nil
	}
	in.history, in.still = hist, still
	h.state.bundles.update(key, func(s *bundleState) { s.clusters = len(in.targets) })
	if err := in.facts.PolicyRules().Bundle(&in.bundle.Spec); err != nil {
		return nil, &finalError{reason: policy.ReasonViolation, err: err}
	}
	for _, step := range []func(*input) error{checkValues, checkTargets, h.observeCopies, h.observeAccess, h.observeHolds, h.observeWithheld} {
		if err := step(in); err != nil {
			return nil, err
		}
	}
	if (len(in.targets) > 0 || hist.enabled) && !still {
		if err := h.ensureContent(in.bundle, v.resources); err != nil {
			return nil, err
		}
	}
	return in, nil
}

// deliver writes and prunes the BundleDeployments, and reports the result.
func (h *handler) deliver(in *input) error {
	if rollingBack, err := h.advanceStages(in); rollingBack || err != nil {
		return err
	}
	key := in.bundle.Namespace + "/" + in.bundle.Name
	removals := h.state.bundles.get(key).removals
	verdict, paused := h.guardRemovals(in)
	out, err := h.rollStages(in)
	if err != nil {
		return err
	}
	h.remember(in)
	if out.queued {
		// A confirmed pause ends in the reconcile that prunes, or its removals would count toward the next one.
		h.state.bundles.update(key, func(s *bundleState) { s.removals = removals })
		return out.retry
	}
	adopting := h.stillAdopting(in.bundle, out)
	if !in.still {
		if out.removalPaused = paused; paused == nil {
			out.retry = errors.Join(out.retry, h.prune(in, verdict.Remove))
			h.countRemovals(in, verdict.Remove)
		}
		out.deferredRemovals = len(verdict.Deferred)
		out.retry = errors.Join(out.retry, h.sweepCopies(in))
	}
	if !adopting {
		if err := h.report(in, out); err != nil {
			return errors.Join(err, out.retry)
		}
	}
	h.goOn(in.bundle, out)
	return out.retry
}

// goOn has a rollout go on at once. What was found to be otherwise than the cache has it is looked at anew less and less
// often: an API server that says so every time must not be asked without end.
func (h *handler) goOn(bundle *fleet.Bundle, out outcome) {
	key := bundle.Namespace + "/" + bundle.Name
	if !out.behind {
		h.state.bundles.update(key, func(s *bundleState) { s.staleReads = 0 })
		if out.more {
			h.Bundles.EnqueueAfter(bundle.Namespace, bundle.Name, 0)
		}
		return
	}
	last := h.state.bundles.update(key, func(s *bundleState) { s.staleReads++ })
	var delay time.Duration
	if last.staleReads > 0 {
		delay = backoff.Exponential{First: soon, Max: kube.RecentLife}.Delay(last.staleReads)
	}
	h.Bundles.EnqueueAfter(bundle.Namespace, bundle.Name, delay)
}

// checkValues keeps a bundle waiting whose values are not there: with others, or none, something else would be deployed.
func checkValues(in *input) error {
	bundle := in.bundle
	if bundle.Spec.ValuesHash == "" {
		return nil
	}
	wait := func(what string) error {
		return &finalError{reason: "WaitingForValues", err: fmt.Errorf("waiting for Secret %s/%s with the bundle's Helm values, of type %s: it %s",
			bundle.Namespace, bundle.Name, fleet.SecretTypeBundleValues, what)}
	}
	if in.facts.Values == nil {
		return wait("does not exist")
	}
	hash, err := target.ValuesHash(in.facts.Values)
	if err != nil {
		return err
	}
	if hash != bundle.Spec.ValuesHash {
		return wait("does not match spec.valuesHash")
	}
	return nil
}

// checkTargets tells a fault of the bundle itself once, instead of once for each cluster: it keeps all of them.
func checkTargets(in *input) error {
	var first *target.Refusal
	refused := 0
	for i := range in.refusals {
		r := &in.refusals[i]
		switch {
		case r.Quiet:
			continue
		case first == nil:
			first = r
		case first.Field != r.Field || first.Err.Error() != r.Err.Error():
			return nil
		}
		refused++
	}
	if refused < 2 || len(in.targets) > 0 {
		return nil
	}
	return &finalError{reason: "InvalidBundle", err: fmt.Errorf("%s: %w", first.Field, first.Err)}
}

// outcome is what came of a look.
type outcome struct {
	decision
	// created is how many deployments were made.
	created int
	// retry are errors of single clusters that trying again may mend.
	retry error
	// more says that the rollout may go on at once, behind that something is not as the cache had it.
	more, behind bool
	// queued is set if the writes wait in the writeQueue, which requeues the Bundle.
	queued bool
	// removalPaused explains which removals need confirmation.
	removalPaused error
	// deferredRemovals counts those that wait for a deployment window.
	deferredRemovals int
}

// roll makes rounds of the rollout as long as each of them lets the next go on.
func (h *handler) roll(in *input) (outcome, error) {
	var out outcome
	failed := map[types.NamespacedName]string{}
	for round := range maxRounds {
		if round >= minRounds && h.writes.hasWaiting() {
			break
		}
		d, err := decide(in)
		if err != nil {
			return out, &finalError{reason: "InvalidRollout", err: err}
		}
		if err := h.holdWhileGroupsGo(in.bundle, &d); err != nil {
			return out, err
		}
		out.decision = d
		if out.queued = len(d.changes) >= maxWrites && !h.writes.admit(in.bundle.Namespace+"/"+in.bundle.Name); out.queued {
			break
		}
		result := h.applyAll(d.changes)
		out.created += result.created
		out.more = d.plan.More && result.created > 0
		out.retry = errors.Join(out.retry, result.retry)
		for key, text := range result.problems {
			failed[key] = text
			// What failed does not take part in the next round, or it would use up that one too.
			in.places[key].blocked = text
		}
		if result.behind {
			out.behind = true
			break
		}
		if !out.more {
			if len(d.changes) > 0 {
				out.recount(in)
			}
			break
		}
	}
	for key, text := range failed {
		out.problems[key] = text
	}
	return out, nil
}

// recount makes the figures of a plan those after its last round, which the next look would find otherwise, and write.
func (out *outcome) recount(in *input) {
	if after, err := decide(in); err == nil {
		out.plan = after.plan
	}
}

// reportTrouble says why nothing is done for a bundle. What its clusters have stays as it is.
func (h *handler) reportTrouble(bundle *fleet.Bundle, trouble *finalError) error {
	return h.writeStatus(bundle, func(status *fleet.BundleStatus) {
		h.setReady(status, metav1.ConditionFalse, trouble.reason, trouble.Error())
		if trouble.reason == fleet.BundleReasonRollbackRefused {
			conditions.SetCondition(&status.Conditions, fleet.ConditionRolledBack, metav1.ConditionFalse, trouble.reason, trouble.Error(), h.Clock.Now())
		} else if revision.Active(bundle).To == 0 {
			revision.RemoveCondition(&status.Conditions)
		}
		status.ObservedGeneration, status.DoNotDeployMode = bundle.Generation, target.DoNotDeployMode(bundle)
	})
}
