package delivery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/deployment"
	"github.com/rancher/fleet/pkg/bundle/sops"
	"github.com/rancher/fleet/pkg/bundle/target"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/common/shard"
	"github.com/rancher/fleet/pkg/rollout/bundleplan"
)

// Look is a preview of what the hub would do with a bundle now.
type Look struct {
	facts     Facts
	Content   Content
	Targets   []target.Target
	Refusals  []target.Refusal
	candidate *bundleplan.Version
	forecast  bundleplan.Forecast
	places    map[types.NamespacedName]*bundleplan.Place
	explainer target.Explainer
	// partitions has the first partition of each cluster.
	partitions map[types.NamespacedName]string
	// violation is set if a Policy rejects the whole bundle.
	violation error
	// Problem says why nothing at all is done for the bundle.
	Problem error
}

// At runs the planner for a bundle.
func At(facts Facts) Look {
	facts.Now = cmp.Or(facts.Now, time.Unix(0, 0)) // for the planner, the zero time means that a timer is not set
	l := Look{facts: facts, Content: contentOf(facts.Bundle), places: facts.places()}
	s := l.snapshot()
	l.explainer = target.NewExplainer(s.Candidate.Facts)
	l.candidate, l.Refusals = s.Candidate, slices.Clone(s.Candidate.Refusals)
	for _, t := range s.Candidate.Targets {
		l.Targets = append(l.Targets, t.Target)
	}
	l.forecast, l.Problem = bundleplan.Preview(s, facts.Now, func(number int64, clusters []*fleet.Cluster) *bundleplan.Version {
		return l.earlier(s, number, clusters)
	})
	l.partitions = firstPartitions(l.forecast)
	valuesErr := s.Candidate.CheckValues()
	if valuesErr != nil && facts.Values == nil {
		valuesErr = fmt.Errorf("spec.valuesHash: %w, or you lack permission to read it", valuesErr)
	}
	l.violation = facts.PolicyRules().Bundle(&facts.Bundle.Spec)
	l.Problem = cmp.Or(l.violation, valuesErr, l.explainer.Problem(), l.Problem)
	if l.Content.Problem != "" {
		l.Problem = errors.New(l.Content.Problem)
	}
	// Only the hub knows which shards exist.
	if ready := conditions.GetCondition(facts.Bundle.Status.Conditions, fleet.BundleConditionReady); ready != nil && ready.Reason == shard.ReasonUnknown {
		l.Problem = errors.New(ready.Message)
	}
	l.Refusals = slices.DeleteFunc(l.Refusals, l.unrelated)
	return l
}

// unrelated reports a revoked or deleted cluster that the bundle neither targets nor is deployed to.
func (l Look) unrelated(r target.Refusal) bool {
	_, isTargeted := l.explainer.Choice(r.Cluster)
	return r.Quiet && l.places[r.Key()].Deployment == nil && !isTargeted
}

// Forecast returns the planner's decisions.
func (l Look) Forecast() bundleplan.Forecast { return l.forecast }

// whole is the step that takes a target to the end of the rollout.
var whole = target.Step{Create: true, Stage: true, Promote: true, Sync: true}

// built is the deployment of a target as it is at the end of the rollout. Its values are in no field of it.
func (l Look) built(v *bundleplan.Version, t target.Target) (*fleet.BundleDeployment, error) {
	existing := l.places[t.Key()].Deployment
	in := deployment.Input{
		Bundle: v.Bundle, Target: t, Step: whole, Namespace: t.Cluster.Status.Namespace, Existing: existing, Content: v.Resources.Content,
	}
	copies, _, known := l.copies(t)
	switch {
	case known:
		in.Copies = copies
	case existing != nil:
		in.Copies = existing.Spec.DownstreamResourcesGeneration
	}
	out, err := deployment.Build(in)
	return out.Deployment, err
}

// Deployments are what the hub writes for each cluster at the end of the rollout, each with its values in it: the object
// alone says what is deployed. What is on the hub already is not looked at. missing says of which of the wanted clusters there
// is none.
func (l Look) Deployments(wanted func(workspace, name string) bool) (list []*fleet.BundleDeployment, missing []error) {
	for _, t := range l.Targets {
		if !wanted(t.Cluster.Namespace, t.Cluster.Name) {
			continue
		}
		p := l.places[t.Key()]
		if t.Cluster.Status.Namespace == "" {
			missing = append(missing, fmt.Errorf("cluster %s: %s", t.Key(), p.Blocked))
			continue
		}
		in := deployment.Input{Bundle: l.facts.Bundle, Target: t, Step: whole, Namespace: t.Cluster.Status.Namespace}
		if l.Content.From == "" {
			in.Content = l.Content.ID
		}
		out, err := deployment.Build(in)
		if err != nil {
			missing = append(missing, fmt.Errorf("cluster %s: %w", t.Key(), err))
			continue
		}
		bd := out.Deployment
		bd.Finalizers = nil
		if helm, keys := sops.Split(t.Options.Helm); sops.IsEncrypted(t.Options.Helm) {
			t.Options.Helm = keys.Public().AddTo(helm)
		}
		bd.Spec.Options, bd.Spec.StagedOptions, bd.Spec.ValuesHash = t.Options, t.Options, ""
		list = append(list, bd)
	}
	for _, r := range l.Refusals {
		if !r.Quiet && wanted(r.Cluster.Namespace, r.Cluster.Name) {
			missing = append(missing, r)
		}
	}
	return list, missing
}

// partitionOf is the first partition that a cluster is in.
func (l Look) partitionOf(key types.NamespacedName) string { return l.partitions[key] }

func firstPartitions(forecast bundleplan.Forecast) map[types.NamespacedName]string {
	first := map[types.NamespacedName]string{}
	for i, members := range forecast.Rollout.Members {
		for _, member := range members {
			if _, found := first[member]; !found && i < len(forecast.Rollout.Partitions) {
				first[member] = forecast.Rollout.Partitions[i].Name
			}
		}
	}
	return first
}

func compareKeys(a, b types.NamespacedName) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}

// SelectionError returns why the bundle's targets or partitions are invalid, or nil.
func (l Look) SelectionError() error {
	if refusal, ok := errors.AsType[*bundleplan.Error](l.Problem); ok && refusal.Reason == "InvalidRollout" {
		return refusal
	}
	bundle := *l.facts.Bundle
	bundle.Spec.ValuesHash = "" // the values select no cluster
	return target.Problem(target.Facts{Bundle: &bundle})
}
