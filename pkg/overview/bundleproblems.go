package overview

import (
	"cmp"
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/explain"
)

// BundleProblems lists the bundles that are not ready on a cluster, or are rolled back. The agent's bundle is left out.
func (s Snapshot) BundleProblems(c *fleet.Cluster) (problems []explain.BundleProblem) {
	for _, d := range s.Deployments {
		if d.Namespace != c.Status.Namespace {
			continue
		}
		var b Bundle
		if i := slices.IndexFunc(s.Bundles, func(b Bundle) bool { return b.Workspace == d.Bundle.Namespace && b.Name == d.Bundle.Name }); i >= 0 {
			b = s.Bundles[i]
		}
		p := explain.BundleProblem{Workspace: d.Bundle.Namespace, Name: d.Bundle.Name, State: string(d.State), Message: d.Message, RolledBack: b.RolledBack}
		p.Health = d.Detail.Health(d.State)
		// A failure on this cluster says more than the state of the rollout.
		if b.Rollout != "" && d.State != fleet.ErrApplied && d.State != fleet.NotReady && d.State != fleet.Modified {
			p.State = b.Rollout
			if p.Health.State == "" {
				p.Message = cmp.Or(b.Message, d.Message)
			}
		}
		if !b.Agent && (p.State != string(fleet.Ready) || p.RolledBack != "") {
			problems = append(problems, p)
		}
	}
	slices.SortStableFunc(problems, func(a, b explain.BundleProblem) int { return cmp.Compare(urgencyOnCluster(b), urgencyOnCluster(a)) })
	return problems
}

// urgencyOnCluster puts a cluster's own failures before waits, rollbacks and failures on other clusters.
func urgencyOnCluster(p explain.BundleProblem) int {
	switch state := fleet.BundleState(cmp.Or(p.Health.State, p.State)); {
	case p.Health.Failing, state == fleet.ErrApplied:
		return failing
	case state == fleet.NotReady:
		return unhealthy
	}
	return inProgress
}
