package migrate

import (
	"cmp"
	"context"
	"fmt"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/bundle/target"
	"github.com/rancher/fleet/pkg/cli/support/migrate"
	"github.com/rancher/fleet/pkg/common/diagnostic"
	"github.com/rancher/fleet/pkg/helmdeployer"
	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// checkRendering reports input that upstream Fleet drops, and for which our agent fails. It renders each combination of folders
// and chart for one cluster. Other errors may come from what only a cluster knows, such as valuesFrom. resources may be nil, or those
// that the Bundle's next version will have.
func checkRendering(ctx context.Context, facts target.Facts, resources []fleet.BundleResource, report *migrate.Report) {
	bundle := facts.Bundle
	if resources == nil {
		resources = bundle.Spec.Resources
	}
	manifest, err := content.New(resources)
	if err != nil {
		return
	}
	files, err := manifest.Files()
	if err != nil || len(files) == 0 {
		return
	}
	targets, _ := target.Find(facts, manifest.ID()) // report.Bundle has the refusals
	rendered := map[string]bool{}
	for _, t := range targets {
		options := t.Options
		variant := fmt.Sprint(cmp.Or(options.Kustomize, &fleet.KustomizeOptions{}).Dir, options.YAML, render.FetchedFolder(options.Helm))
		if rendered[variant] || render.NeedsFetch(files, options) {
			continue
		}
		rendered[variant] = true
		_, err := helmdeployer.Render(ctx, helmdeployer.RenderInput{Job: helmdeployer.Job{Name: bundle.Name, Files: files, Options: options}})
		if diagnostic.Of(err).Kind == diagnostic.LostInput {
			object := fmt.Sprintf("Bundle %s/%s on %s/%s", bundle.Namespace, bundle.Name, t.Cluster.Namespace, t.Cluster.Name)
			report.Add(migrate.Blocker, "TargetRejected", object, "Workloads keep running but get no updates: "+err.Error())
		}
	}
}
