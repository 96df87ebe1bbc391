package helmdeployer

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"helm.sh/helm/v3/pkg/release"

	"github.com/rancher/fleet/pkg/helmdeployer/history"
)

// Inherit assigns a release to the hub whose restored status names it, so that this hub can uninstall it later. It creates
// no revision, and ignores a release that this agent did not seal for this bundle.
func (d *Deployer) Inherit(ctx context.Context, owner Owner, origin string) error {
	end, err := d.turns.take(ctx, owner.Namespace, owner.Name)
	if err != nil {
		return err
	}
	defer end()
	self, err := d.self()
	if err != nil {
		return err
	}
	records, err := history.Open(ctx, self.Kube.CoreV1().Secrets(owner.Namespace), owner.Name, d.cfg.Now)
	if err != nil || !d.isInheritable(ctx, owner, records.Newest(), origin) {
		return err
	}
	return d.setOrigin(ctx, records, owner, records.Newest(), origin)
}

func (d *Deployer) isInheritable(ctx context.Context, owner Owner, last *release.Release, origin string) bool {
	if last == nil || origin == "" {
		return false
	}
	notes := notesOf(last)
	return notes[originAnnotation] != "" && notes[originAnnotation] != origin && notes[bundleIDAnnotation] == owner.BundleID &&
		d.isSealed(ctx, owner.Namespace, owner.Name, last)
}

// setOrigin rewrites and reseals a revision in place.
func (d *Deployer) setOrigin(ctx context.Context, records *history.Records, owner Owner, last *release.Release, origin string) error {
	wasTrusted, _ := d.trusted.knows(owner.Namespace, owner.Name, last)
	last.Chart.Metadata.Annotations[originAnnotation] = origin
	last.Labels[history.SealLabel] = d.seals.seal(ctx, owner.Namespace, owner.Name, last)
	if err := records.Update(history.Key(owner.Name, last.Version), last); err != nil {
		return fmt.Errorf("assigning release %s/%s to this hub: %w", owner.Namespace, owner.Name, err)
	}
	if wasTrusted || d.agree(owner, last) == nil {
		d.trusted.add(owner, last)
	}
	d.known.mu.Lock()
	defer d.known.mu.Unlock()
	delete(d.known.records, history.ID{Namespace: owner.Namespace, Name: owner.Name, Revision: last.Version}.String())
	return nil
}

// isDeployedForAnotherHub reports whether the last revision is what the job asks for in all but its origin, as after a
// restore without status. Deploying it again would run its hooks and regenerate its random values.
func (op *operation) isDeployedForAnotherHub() bool {
	last := op.last
	if op.job.DeploymentID == "" || last != op.deployed || !op.d.isInheritable(op.ctx, op.owner, last, op.job.Origin) ||
		last.Info.Status != release.StatusDeployed || op.d.agree(op.owner, last) != nil || !op.hasValuesOf(last) {
		return false
	}
	had := notesOf(last)
	if id := had[deploymentIDAnnotation]; id != "" {
		return id == op.job.DeploymentID
	}
	// Older agents stored no deployment ID, so compare the options and the rendered objects.
	wanted := op.d.annotations(op.job)
	for _, key := range []string{keepResourcesAnnotation, deleteNamespaceAnnotation} {
		if had[key] != wanted[key] {
			return false
		}
	}
	manifest, err := op.rendered.Run(nil)
	return err == nil && digest(last) == digest(&release.Release{Chart: last.Chart, Manifest: manifest.String(), Hooks: op.rendered.Hooks})
}

// hasValuesOf covers helm.valuesFrom, which is not part of the deployment ID.
func (op *operation) hasValuesOf(last *release.Release) bool {
	had, hadErr := json.Marshal(last.Config)
	wanted, wantedErr := json.Marshal(op.values)
	return len(last.Config)+len(op.values) == 0 || hadErr == nil && wantedErr == nil && bytes.Equal(had, wanted)
}
