package manageagent

import (
	"cmp"
	"fmt"
	"time"

	"github.com/rancher/wrangler/v3/pkg/relatedresource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/rancher/fleet/pkg/agentbundle"
	"github.com/rancher/fleet/pkg/agentmanifest"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/desired"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
)

// input is the observed state of one Cluster and its agent Bundle.
type input struct {
	facts
	now          time.Time
	agentOptions agentmanifest.Options
	optionsError error
	// unmanaged Clusters get no Bundle; counted ones take part in waves.
	unmanaged, counted bool
	// edited is set if a user changed the Bundle.
	edited bool
	// inWave is set if the upgrade needs a slot in a wave, and waitsFor while it has none.
	inWave   bool
	waitsFor string
	// applied and reverted are the results of apply.
	applied, reverted bool
}

func (h *handler) onChange(id string, cluster *fleet.Cluster) (*fleet.Cluster, error) {
	k := relatedresource.FromString(id)
	defer h.enqueueAffected(k, h.Clock.Now())
	if cluster == nil { // the garbage collector deletes the Bundle
		h.Agents.Forget(k.Namespace, k.Name)
		h.waves.forget(key{k.Namespace, k.Name})
	}
	_, err := desired.Generator[*fleet.Cluster, *input, fleet.ClusterStatus]{
		Owners: h.Clusters, Status: kube.ClusterStatus, Set: h.bundles,
		Observe: h.observe, Generate: generate, Apply: h.apply,
	}.Handler(h.ctx)(id, cluster)
	if err != nil {
		return cluster, fmt.Errorf("agent bundle of cluster %s: %w", id, err)
	}
	return cluster, nil
}

// generate returns the agent Bundle of a Cluster, and its status with the conditions Reconciled and AgentUpgraded.
func generate(in *input, status fleet.ClusterStatus) ([]runtime.Object, fleet.ClusterStatus, error) {
	notReconciled := func(reason, message string) ([]runtime.Object, fleet.ClusterStatus, error) {
		conditions.SetCondition(&status.Conditions, fleet.ClusterConditionReconciled, metav1.ConditionFalse, reason, message, in.now)
		return nil, status, nil
	}
	switch {
	case in.unmanaged:
		return nil, status, desired.ErrPrune
	case in.optionsError != nil:
		return notReconciled("InvalidAgentOptions", in.optionsError.Error())
	case in.other != nil && isTerminating(in.other, in.cluster):
		return nil, status, desired.Keep // its deletion requeues the Cluster
	case in.other != nil:
		return notReconciled(reasonBundleTaken, taken(in.cluster))
	case in.reverted && in.edited:
		return notReconciled(reasonBundleChanged, revertedMessage(in.cluster))
	}
	// Reconciled is set to True only after a failure, which saves a write per join.
	if conditions.GetCondition(status.Conditions, fleet.ClusterConditionReconciled) != nil {
		conditions.SetCondition(&status.Conditions, fleet.ClusterConditionReconciled, metav1.ConditionTrue, "", "", in.now)
	}
	if v := upgradeCondition(in.facts, in.waitsFor, in.now); v.reason != "" && !in.reverted {
		conditions.SetCondition(&status.Conditions, fleet.ClusterConditionAgentUpgraded, v.status, v.reason, v.message, in.now)
	}
	if in.waitsFor != "" || in.applied { // rendering is too expensive to repeat for the status alone
		return nil, status, nil
	}

	bundle, err := bundleFor(in.cluster, in.agentOptions)
	if err != nil {
		return nil, status, err
	}
	m := in.mark
	if m.Generation != in.agent.desired {
		m = mark{Generation: in.agent.desired, Waved: in.inWave, Import: importDigest(in.cluster), Written: in.now}
	}
	m.Options = in.options
	bundle.Annotations = map[string]string{names.AgentUpgradeAnnotation: m.String()}
	bundle.Finalizers = finalizersOf(in.bundle)
	return []runtime.Object{bundle}, status, nil
}

func (h *handler) observe(cluster *fleet.Cluster) (in *input, err error) {
	cfg := h.Config.Get()
	want, keep := wanted(cluster, cfg)
	in = &input{now: h.Clock.Now(), unmanaged: !want, counted: isCounted(cluster, cfg)}
	k := key{cluster.Namespace, cluster.Name}
	if !in.counted {
		h.waves.forget(k)
	}
	if keep || want && isTaken(cluster) { // condition Imported reports a taken namespace
		return nil, desired.Keep
	}
	if in.unmanaged {
		return in, nil
	}
	if in.agentOptions, _, in.optionsError = agentmanifest.Effective(cluster, h.Settings(cfg)); in.optionsError == nil {
		if in.facts, err = h.observeAgent(cluster, in.agentOptions, canariesOf(cfg), in.now); err != nil {
			return nil, err
		}
	}
	if in.optionsError != nil || in.other != nil {
		h.waves.forget(k)
		return in, nil
	}
	if wait := max(h.throttleDelay(in.facts, in.now), h.cacheDelay(in.facts, in.now)); wait > 0 {
		h.Clusters.EnqueueAfter(cluster.Namespace, cluster.Name, wait)
		return nil, desired.Keep
	}
	record, _ := registration.ImportOf(cluster.Annotations)
	in.edited = h.wasEdited(in.facts)
	if in.inWave = !in.edited && !skipsWave(in.facts, record.Generation); in.inWave {
		if w := h.waves.ask(in.agent, in.now); !in.agent.reachable || !w.now[k] {
			in.waitsFor = cmp.Or(unavailableReason(cluster), w.messageFor(cluster.Namespace))
		}
	}
	return in, nil
}

// apply writes the Bundle and records it in the ledger of trusted specs and in the wave.
func (h *handler) apply(in *input, objs []runtime.Object) (err error) {
	if len(objs) == 0 {
		return nil
	}
	bundle := objs[0].(*fleet.Bundle)
	if in.bundle != nil {
		h.Agents.Found(in.cluster, agentbundle.Digest(in.bundle.Spec))
	}
	h.Agents.Write(in.cluster, agentbundle.Digest(bundle.Spec))
	if in.reverted, err = h.revert(in.facts, bundle, in.edited); err != nil || in.reverted {
		return err
	}
	if in.counted {
		defer func() { h.waves.put(in.agent) }()
	}
	if err := h.bundles.Apply(h.ctx, in.cluster, bundle); err != nil {
		in.agent.failing = in.agent.waits()
		return err
	}
	in.applied, in.mark = true, markOf(bundle)
	if markOf(in.bundle).Generation != in.mark.Generation {
		h.recent.Created(&writtenMark{in.cluster, in.mark, in.now})
	}
	in.agent = agentOf(in.facts, in.agent.desired, canariesOf(h.Config.Get()), in.now)
	if again := upgradeCondition(in.facts, "", in.now).again; !again.IsZero() {
		h.Clusters.EnqueueAfter(in.cluster.Namespace, in.cluster.Name, again.Sub(in.now)+time.Second)
	}
	return nil
}
