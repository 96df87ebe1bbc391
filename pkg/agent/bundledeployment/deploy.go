package bundledeployment

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/rancher/fleet/pkg/agent/metrics"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// deploy installs or upgrades the release.
func (p *pass) deploy(ctx context.Context) error {
	var last failure
	var postponed postponement
	p.memory.about(p.bd.Name, func(n *note) { last, postponed = n.failure, n.postponed })
	if last.blocks(p.inputs(), p.Clock.Now()) {
		return p.reportFailure(last)
	}
	wasPostponed := postponed.inputs == p.inputs()
	if wasPostponed && p.Clock.Now().Before(postponed.until) {
		return p.postpone(postponed.until)
	}
	if err := p.mayBegin(p.bd.Spec.Options); err != nil {
		return err
	}
	job, err := p.job(ctx)
	if err != nil {
		return err
	}
	job.RefusePruning = !wasPostponed && !job.Agent
	p.memory.about(p.bd.Name, func(n *note) { n.due = false })
	began := p.Clock.Now()
	var release helmdeployer.Release
	err = p.guard(ctx, stuckAfter(job.Options, p.Pace), func(ctx context.Context) error {
		return p.withHandover(ctx, p.session, job.Name, func(ctx context.Context) (err error) {
			release, err = p.Deployer.Deploy(ctx, job)
			return err
		})
	})
	if errors.Is(err, helmdeployer.ErrWouldPrune) {
		return p.postpone(began.Add(p.Pace.Handover))
	}
	return p.deployEnded(release, err, p.Clock.Since(began))
}

// job fetches from the hub what a deployment needs.
func (p *pass) job(ctx context.Context) (helmdeployer.Job, error) {
	options, err := p.options(ctx)
	if err != nil {
		return helmdeployer.Job{}, err
	}
	access, err := p.chartAccess(ctx)
	if err != nil {
		return helmdeployer.Job{}, err
	}
	files, err := p.files(ctx)
	if err != nil {
		return helmdeployer.Job{}, err
	}
	origin, err := p.session.Origin(ctx, p.session.Namespace)
	if err != nil {
		return helmdeployer.Job{}, err
	}
	return helmdeployer.Job{
		Origin: origin, DeploymentID: p.bd.Spec.DeploymentID,
		Name: p.bd.Name, ManifestID: manifestOf(p.bd.Spec.DeploymentID), Commit: p.bd.Labels[fleet.CommitLabel],
		Files: files, Chart: access, Options: options, Release: p.status.Release,
		Agent: isAgent(p.bd, p.session),
	}, nil
}

// deployEnded says in the status how a deployment ended.
func (p *pass) deployEnded(release helmdeployer.Release, err error, took time.Duration) error {
	if release.ID != "" { // with an error, it was applied and a later step failed
		p.status.Release, p.release = release.ID, &release
		p.status.Warnings = limitWarnings(release.Warnings)
	}
	if err != nil {
		return p.deployFailed(err, took)
	}
	p.Metrics.Deployed(metrics.DeployDone, took)
	p.log.WithField("release", release.ID).Info("Deployed")
	for _, warning := range release.Warnings {
		p.log.Warn(warning)
	}
	deployed(&p.status, p.bd.Spec.DeploymentID, release.ID, p.Clock.Now())
	p.status.ValuesFromHash, p.deployed = p.valuesFromHash, true
	p.memory.about(p.bd.Name, func(n *note) { n.resumed, n.failure, n.postponed = true, failure{}, postponement{} })
	p.contents.drop(manifestOf(p.bd.Spec.DeploymentID))
	return nil
}

// stuckAfter is when a call of the deployer certainly hangs: it waits for hooks as well as for the release, and may take
// an atomic release back.
func stuckAfter(o fleet.BundleDeploymentOptions, pace Pace) time.Duration {
	limit := pace.Stuck
	if o.Helm != nil && o.Helm.TimeoutSeconds > 0 {
		limit += 3 * time.Duration(min(o.Helm.TimeoutSeconds, maxTimeoutSeconds)) * time.Second
	}
	return limit
}

// maxTimeoutSeconds bounds the time that a bundle may ask for: a day.
const maxTimeoutSeconds = 24 * 60 * 60

// allowed says whether the labels of the namespace let the bundle in.
func (p *pass) allowed(ctx context.Context) error {
	wanted := p.bd.Spec.Options.AllowedTargetNamespaceSelector
	if wanted == nil {
		return nil
	}
	selector, err := metav1.LabelSelectorAsSelector(wanted)
	if err != nil {
		return &notTakenOn{fmt.Sprintf("allowedTargetNamespaceSelector: %v", err)}
	}
	name := helmdeployer.Namespace(p.bd.Spec.Options)
	namespace, err := p.Local.Namespace(ctx, name)
	switch {
	case apierrors.IsNotFound(err):
		return fmt.Errorf("target namespace %s does not exist on downstream cluster", name)
	case err != nil:
		return fmt.Errorf("target namespace %s: %w", name, err)
	case !selector.Matches(labels.Set(namespace.Labels)):
		return fmt.Errorf("target namespace %s does not match AllowedTargetNamespaceSelector (%s); namespace labels %v", name, selector, namespace.Labels)
	}
	return nil
}
