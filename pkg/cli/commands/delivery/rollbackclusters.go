package delivery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/bundle/target"
	"github.com/rancher/fleet/pkg/cli/hub"
	"github.com/rancher/fleet/pkg/cli/output"
	"github.com/rancher/fleet/pkg/cli/view/explain/delivery"
	"github.com/rancher/fleet/pkg/rollout/bundleplan"
	"github.com/rancher/fleet/pkg/status/bdstatus"
)

const notPreviewed = "its clusters cannot be previewed: "

// previewNotes reports what happens on each cluster after a rollback or its undo. It returns no error, because an incomplete preview
// must not prevent a rollback.
func (r *rollbackRun) previewNotes(reader *hub.FactReader, change rollbackChange) (notes []string) {
	if change.Action != revision.RollBack && change.Action != revision.Resume {
		return nil
	}
	bundle := *change.bundle
	bundle.Annotations = labels.Merge(bundle.Annotations, labels.Set{revision.RollbackAnnotation: change.Annotation(&bundle).String()})
	facts, err := reader.Read(r.ctx, &bundle)
	if change.Action == revision.RollBack {
		if err != nil && facts.Deployments == nil { // held clusters are reported even if the rest cannot be read
			facts.Deployments, _ = hub.DeploymentsNamed(r.ctx, r.hub, bundle.Name)
		}
		notes = append(heldNotes(change.bundle, facts.Deployments), lostVersionNotes(change.bundle, facts.Deployments)...)
	}
	if err != nil {
		return append(notes, notPreviewed+err.Error())
	}
	return append(notes, r.clusterNotes(facts, change)...)
}

// lostVersionNotes names the clusters on which a rollback may go back further than to their previous version.
func lostVersionNotes(bundle *fleet.Bundle, deployments []*fleet.BundleDeployment) []string {
	var clusters []string
	for _, bd := range deployments {
		if hub.BundleOf(bd) == hub.RefOf(bundle) && bundleplan.HasLostPrevious(bd) {
			clusters = append(clusters, hub.ClusterOf(bd).String())
		}
	}
	if len(clusters) == 0 {
		return nil
	}
	slices.Sort(clusters)
	return []string{"warning: this revision may be much older than the previous version on " + output.FirstFew(clusters) + ", which a restore has lost"}
}

// clusterNotes groups the clusters by what the planner would do on them.
func (r *rollbackRun) clusterNotes(facts delivery.Facts, change rollbackChange) []string {
	if len(facts.Forbidden) > 0 {
		r.forbidden = facts.Forbidden
		return nil
	}
	if len(facts.Unknown) > 0 {
		return []string{notPreviewed + facts.Unknown[0]}
	}
	if change.Action == revision.RollBack && facts.Earlier == nil {
		return []string{notPreviewed + "the status of the Bundle does not list the revision"}
	}
	look := delivery.At(facts)
	if look.Problem != nil {
		return []string{notPreviewed + look.Problem.Error()}
	}
	byEffect := map[string][]string{}
	for key, cluster := range look.Forecast().Clusters {
		if !bdstatus.Held(cluster.Goal.Deployment) || change.Action == revision.Resume { // heldNotes has the others
			effect := rollbackEffect(cluster)
			byEffect[effect] = append(byEffect[effect], key.String())
		}
	}
	for _, refusal := range look.Refusals {
		effect := fmt.Sprintf("is not deployed (%v)", refusal.Err)
		byEffect[effect] = append(byEffect[effect], refusal.Key().String())
	}
	var notes []string
	for _, effect := range slices.Sorted(maps.Keys(byEffect)) {
		slices.Sort(byEffect[effect])
		notes = append(notes, fmt.Sprintf("the revision %s on %s", effect, output.FirstFew(byEffect[effect])))
	}
	return notes
}

func rollbackEffect(c bundleplan.ClusterForecast) string {
	goal := c.Goal
	isPromoted := c.Step.Promote && c.Wanted == goal
	switch {
	case goal.IsReleased() && bdstatus.RunsOnly(goal.Deployment, goal.DeploymentID):
		return "already runs"
	case c.Cause != "", !isPromoted && !goal.IsReleased():
		return fmt.Sprintf("waits (%s)", cmp.Or(c.Wait, "for the rollout"))
	case bdstatus.NeverConnected(goal.Cluster):
		return "waits (never connected)"
	case bdstatus.IsOffline(goal.Cluster):
		return "waits (offline)"
	case target.OffSchedule(goal.Cluster):
		return "waits (for a Schedule window)"
	}
	return "will be deployed"
}
