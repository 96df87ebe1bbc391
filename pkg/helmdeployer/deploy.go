package helmdeployer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"helm.sh/helm/v3/pkg/kube"
	"helm.sh/helm/v3/pkg/release"
	helmtime "helm.sh/helm/v3/pkg/time"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/rancher/fleet/pkg/bundle/sops"
	"github.com/rancher/fleet/pkg/common/shortcause"
	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
	"github.com/rancher/fleet/pkg/helmdeployer/helmaction"
	"github.com/rancher/fleet/pkg/helmdeployer/history"
	"github.com/rancher/fleet/pkg/helmdeployer/nsmetadata"
	"github.com/rancher/fleet/pkg/helmdeployer/redact"
	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// operation holds the inputs and clients of one deployment.
type operation struct {
	d          *Deployer
	ctx        context.Context
	safeguards Safeguards
	job        Job
	owner      Owner

	identity *cluster.Identity
	plain    sops.Plain
	redactor redact.Redactor
	values   map[string]any
	bundle   *render.Bundle
	rendered *render.Result
	// secretKeys has the keys of the values that came from Secrets.
	secretKeys map[string]any
	// reused is the revision whose manifest is deployed, because the chart cannot be downloaded or its attempt is resumed.
	reused *release.Release
	// kustomizationChecks is set only by previews.
	kustomizationChecks *render.KustomizationChecks
	// copies stand in for the Secrets and ConfigMaps of downstreamResources. Only CheckLimit sets them.
	copies []runtime.Object

	client  *cluster.Client
	records *history.Records
	helm    *helmaction.Runner
	state   releaseState
	// previous are the bundle's releases under other names. They are uninstalled once this one is deployed.
	previous []Deployed
	// replaced are the deployed revisions of previous.
	replaced []*release.Release

	crdWarnings []string
	// labeledNamespace is set if the bundle has set labels or annotations on its namespace before.
	labeledNamespace bool
	// namespaceBefore is what the bundle had set on its namespace, if that was changed before the deployment.
	namespaceBefore *nsmetadata.Metadata
}

func (d *Deployer) newOperation(ctx context.Context, safeguards Safeguards, job Job) *operation {
	owner := OwnerOf(job.Name, job.Options, job.Agent)
	return &operation{d: d, ctx: ctx, safeguards: safeguards, job: job, owner: owner, redactor: newRedactor(owner)}
}

// Deploy installs or upgrades the release of a bundle, and recovers one that was interrupted. An error together with a release
// means that the bundle was applied, but its namespace could not be labeled.
//
// As with Helm, the chart's crds directory is installed first. No other object changes before the bundle is rendered and all
// of its kinds are known.
func (d *Deployer) Deploy(ctx context.Context, safeguards Safeguards, job Job) (_ Release, err error) {
	op := d.newOperation(ctx, safeguards, job)
	if err := runSteps(job.validate, op.decrypt); err != nil {
		return Release{}, err
	}
	defer op.redactor.Protect()(&err)
	unlock, err := d.locks.lock(ctx, op.owner.Namespace, op.owner.Name)
	if err != nil {
		return Release{}, err
	}
	defer unlock()
	if err := op.prepare(); err != nil {
		return Release{}, op.classify(err, false)
	}
	chosen, err := op.decide()
	if err != nil {
		return Release{}, op.classify(op.wrap(err), false)
	}
	deployed, err := op.act(chosen, unlock)
	if err != nil {
		return Release{}, err
	}
	result, err := d.decodeWith(ctx, op.owner, deployed, op.client.Decode)
	if err != nil {
		return result, err
	}
	result.Applied = op.client.Applied()
	result.Warnings = slices.Concat(keptWarnings(op.client), op.plain.Warnings, op.rendered.Warnings, op.crdWarnings, op.client.Warnings(), op.podSecurityWarnings())
	for i, warning := range result.Warnings {
		result.Warnings[i] = op.redactor.Text(warning)
	}
	labelErr := op.syncNamespace()
	unlock()
	if err := op.removePrevious(); err != nil {
		// Without a release in the result, the status keeps the old one, and the next attempt finds it again.
		return Release{}, errors.Join(err, labelErr)
	}
	return result, labelErr
}

func (op *operation) wrap(err error) error {
	if len(op.plain.Warnings) > 0 { // the likely cause
		err = fmt.Errorf("%w; %s", err, op.plain.Warnings[0])
	}
	if shortcause.Of(err) == "" || len(op.plain.Warnings) > 0 {
		err = shortcause.With(err, err.Error())
	}
	return fmt.Errorf("release %s/%s: %w", op.owner.Namespace, op.owner.Name, err)
}

// runSteps stops at the first error.
func runSteps(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// prepare does everything that must precede rendering.
func (op *operation) prepare() (err error) {
	err = runSteps(op.checkOptions, op.loadValues, op.loadBundle, op.loadHistory, op.checkOtherAgent, op.checkConflict, op.repairHistory, op.findPrevious)
	if err != nil {
		return err
	}
	if !op.d.cfg.Access.IsLimited() { // checkLimit refuses them together with the other objects
		if op.crdWarnings, err = op.client.ApplyCRDs(render.ChartCRDs(op.bundle.Chart), op.job.helm().UpgradeCRDs); err != nil {
			return err
		}
	}
	return op.loadCapabilities()
}

// loadHistory reads the state of the release and configures Helm. It writes nothing.
func (op *operation) loadHistory() (err error) {
	op.client = op.d.newClient(op.ctx, op.safeguards, op.identity, op.owner)
	op.client.Recreate = op.job.helm().Force || op.job.Options.CorrectDrift != nil && op.job.Options.CorrectDrift.Force
	op.client.Bundle.TakeOwnership = op.job.helm().TakeOwnership
	op.client.RecreateClasses, op.client.ShareWithHelm = op.job.Agent, op.job.Agent
	if op.records, err = op.d.openHistory(op.ctx, op.identity, op.owner); err != nil {
		return err
	}
	op.records.BeforeCreate = op.ensureNamespace
	op.helm = newHelm(op.client, op.records, op.owner)
	revisions := revisionsOf(op.records)
	for _, revision := range revisions {
		if op.d.isOversized(op.ctx, op.owner.Namespace, op.owner.Name, revision) {
			return op.wrap(fmt.Errorf("revision %d was not written by this agent and is larger than %d bytes: delete secret %s if it is not needed",
				revision.Version, maxUnsigned, history.Key(op.owner.Name, revision.Version)))
		}
	}
	op.state = stateOf(revisions)
	op.redactor.Add(op.d.redactorOf(op.ctx, op.owner, op.state.deployed)) // an error may quote what the cluster has now
	return nil
}

// repairHistory makes the release upgradable. If another agent is still working on an interrupted revision, its next write
// conflicts with this one and fails.
func (op *operation) repairHistory() error {
	s := op.state
	op.d.trusted.prune(op.owner.Namespace, op.owner.Name, revisionsOf(op.records))
	if s.interrupted() {
		s.keepHooksResumable()
		s.last.Info.Deleted = helmtime.Time{}
		s.last.SetStatus(release.StatusFailed, fmt.Sprintf("interrupted while it was %s", s.status))
		if err := op.helm.Releases.Update(s.last); err != nil {
			return op.wrap(fmt.Errorf("%s: %w", s.last.Info.Description, err))
		}
	}
	if s.deployed != nil && s.deployed.Info.Status != release.StatusDeployed {
		s.deployed.Info.Status = release.StatusDeployed
		if err := op.helm.Releases.Update(s.deployed); err != nil {
			return op.wrap(err)
		}
	}
	// Helm compares only with the base revision, and would leave behind what the failed ones created.
	for _, revision := range s.failed {
		if revision == s.base() && !s.needsInstall() {
			continue
		}
		infos, err := servedObjects(op.client, revision.Manifest)
		if err != nil {
			return op.wrap(fmt.Errorf("revision %d: %w", revision.Version, err))
		}
		op.client.Strays = append(op.client.Strays, infos...)
	}
	return nil
}

// servedObjects returns the objects of a manifest whose kinds the cluster serves.
func servedObjects(client *cluster.Client, manifest string) (kube.ResourceList, error) {
	objects, err := render.Decode([]byte(manifest))
	if err != nil {
		return nil, err
	}
	return client.Infos(objects, true)
}

// findPrevious finds the bundle's releases under another name or in another namespace. It skips the search if the Job names
// this release: garbage collection finds what an interrupted rename left.
func (op *operation) findPrevious() error {
	id, err := history.ParseID(op.job.Release)
	if err == nil && id.Namespace == op.owner.Namespace && id.Name == op.owner.Name && op.state.last != nil {
		return nil
	}
	all, err := op.d.releasesOf(op.ctx, op.job.Name)
	if err == nil {
		err = op.checkPreviousIsVisible(id)
	}
	if err != nil {
		return err
	}
	for _, other := range all {
		isCurrent := other.Namespace == op.owner.Namespace && other.Name == op.owner.Name
		if isCurrent || !op.mayUse(other.Namespace) {
			continue
		}
		if other.Namespace == id.Namespace && other.Name == id.Name {
			op.d.trusted.setNamed(other.Namespace, other.Name, op.job.Name)
		}
		if proven, err := op.d.Proven(op.ctx, other); err != nil {
			return err
		} else if proven || op.job.Agent {
			op.previous = append(op.previous, other)
			op.loadReplaced(other)
		}
	}
	return nil
}

// loadReplaced lets the deployment remove fields that only a previous release declared. If that is unreadable, they stay.
func (op *operation) loadReplaced(other Deployed) {
	records, err := op.d.openHistory(op.ctx, op.identity, other.owner())
	if err != nil {
		debug("cannot read release %s/%s: %v", other.Namespace, other.Name, err)
		return
	}
	if deployed := stateOf(revisionsOf(records)).deployed; deployed != nil {
		infos, err := servedObjects(op.client, deployed.Manifest)
		if err != nil {
			debug("cannot read the objects of release %s/%s: %v", other.Namespace, other.Name, err)
		}
		op.replaced, op.client.Strays = append(op.replaced, deployed), append(infos, op.client.Strays...)
	}
}

// decide renders the bundle and chooses the action. A refusal is returned as an error.
func (op *operation) decide() (chosen decision, err error) {
	if op.rendered, err = op.render(op.d.cluster); err != nil {
		return chosen, err
	}
	if err := op.resumeInterruptedAttempt(); err != nil {
		return chosen, err
	}
	if err := op.checkLimit(op.d.cfg.Access.Limit(), op.rendered, op.d.cluster); err != nil {
		return chosen, err
	}
	op.annotateCopiesGeneration()
	op.annotatePlaintext()
	op.annotateSecretKeys()
	op.annotateMissingAPIs()
	op.identifyBundle()
	facts := deployFacts{releaseState: op.state, rendered: len(op.rendered.Objects), unchanged: op.canReuseRevision()}
	if facts.rendered == 0 {
		facts.existing = op.countExisting()
	}
	if op.job.RefusePruning && !op.state.isNew() {
		if facts.refusedPruning, err = op.dropsObjects(); err != nil {
			return chosen, err
		}
	}
	chosen = decideDeploy(facts)
	releaseLog(op.owner).Debugf("%s: %s", chosen.action, chosen.reason)
	return chosen, chosen.err
}

// countExisting counts the objects of the bundle's releases. An unreadable manifest is not empty.
func (op *operation) countExisting() (count int) {
	revisions := slices.Clone(op.replaced)
	if !op.state.isNew() {
		revisions = append(revisions, op.state.base())
	}
	for _, revision := range revisions {
		objects, err := render.Decode([]byte(revision.Manifest))
		if count = max(count, len(objects)); err != nil {
			count = max(count, 1)
		}
	}
	return count
}

// baseObjects returns the objects of the revision that an upgrade compares with. The release must not be new.
func (op *operation) baseObjects() ([]*unstructured.Unstructured, error) {
	base := op.state.base()
	if cached, found := op.d.cache.get(history.ID{Namespace: op.owner.Namespace, Name: op.owner.Name, Revision: base.Version}.String()); found {
		return cached.Objects, nil
	}
	return op.d.objectsOf(base.Manifest, op.owner.Namespace)
}

func (op *operation) dropsObjects() (bool, error) {
	before, err := op.baseObjects()
	if err != nil {
		return false, err
	}
	declared := byID(op.rendered.Objects)
	return slices.ContainsFunc(before, func(object *unstructured.Unstructured) bool { return declared[cluster.IDOf(object)] == nil }), nil
}

func byID(objects []*unstructured.Unstructured) map[cluster.ObjectID]*unstructured.Unstructured {
	all := make(map[cluster.ObjectID]*unstructured.Unstructured, len(objects))
	for _, object := range objects {
		all[cluster.IDOf(object)] = object
	}
	return all
}

// removePrevious uninstalls the releases that the bundle had before a rename. Objects that this one took over stay.
func (op *operation) removePrevious() error {
	var errs []error
	for _, other := range op.previous {
		other.Agent, other.KeepResources, other.DeleteNamespace = other.Agent || op.job.Agent, op.job.KeepDropped, false
		if err := op.d.uninstallListed(op.ctx, op.safeguards, other); err != nil {
			errs = append(errs, fmt.Errorf("removing the bundle's previous release %s/%s: %w", other.Namespace, other.Name, err))
		}
	}
	return errors.Join(errs...)
}
