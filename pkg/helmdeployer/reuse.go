package helmdeployer

import (
	"fmt"
	"slices"

	"helm.sh/helm/v3/pkg/release"

	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// reuseRevision lets a rollback work while the chart's repository is down. A release stores no templates, so it looks for a
// revision that this agent rendered for the same deployment ID and values. It returns downloadErr if there is none.
func (op *operation) reuseRevision(in render.Input, downloadErr error) error {
	if op.job.DeploymentID == "" || op.identity == nil {
		return downloadErr
	}
	records, err := op.d.openHistory(op.ctx, op.identity, op.owner)
	if err != nil {
		return downloadErr
	}
	revisions := revisionsOf(records)
	slices.Reverse(revisions)
	i := slices.IndexFunc(revisions, func(r *release.Release) bool {
		return chartAnnotations(r)[deploymentIDAnnotation] == op.job.DeploymentID && sameValues(r.Config, op.values) &&
			op.d.checkOwner(op.owner, r) == nil && op.d.isSigned(op.ctx, op.owner.Namespace, op.owner.Name, r)
	})
	if i < 0 {
		return downloadErr
	}
	op.reused, in.Fetched = revisions[i], revisions[i].Chart
	if err := reserve(op.ctx, len(op.reused.Manifest)); err != nil {
		return err
	}
	if op.bundle, err = render.Prepare(in); err != nil {
		return err
	}
	op.bundle.Warnings = append(op.bundle.Warnings, fmt.Sprintf("reused the manifest of Helm revision %d, because the download failed: %v", op.reused.Version, downloadErr))
	return nil
}
