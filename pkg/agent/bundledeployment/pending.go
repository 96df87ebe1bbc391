package bundledeployment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/deployment"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// withHandover runs a deployment or an uninstall that hands objects over to pending bundles instead of deleting them. Those
// bundles are requeued afterwards, because they may be backing off from the ownership conflict.
func (r *Reconciler) withHandover(ctx context.Context, session *attached, name string, call func(context.Context) error) error {
	var pending []string
	err := call(helmdeployer.WithPending(ctx, func(ctx context.Context, visit func(helmdeployer.Job, error)) error {
		return r.pendingJobs(ctx, session, name, func(job helmdeployer.Job, err error) {
			pending = append(pending, job.Name)
			visit(job, err)
		})
	}))
	if err == nil {
		r.Look(pending...)
	}
	return err
}

// pendingJobs implements helmdeployer.Pending.
func (r *Reconciler) pendingJobs(ctx context.Context, session *attached, pruning string, visit func(helmdeployer.Job, error)) error {
	for _, bd := range session.all() {
		if bd.Name == pruning || isAgent(bd, session) {
			continue
		}
		if isPending(bd) {
			if err := r.visitPending(ctx, &pass{session: session, bd: bd}, pruning, visit); err != nil {
				return err
			}
		}
		if staged := stagedVersion(bd); staged != nil {
			if err := r.visitPending(ctx, &pass{session: session, bd: staged, staged: true}, pruning, visit); err != nil {
				return err
			}
		}
	}
	return nil
}

// stagedVersion returns a BundleDeployment as it will be once a rollout or a pause no longer holds its next version back. It
// returns nil if there is no such version, or if it is in OCI storage, where the agent may have no access to it yet.
func stagedVersion(bd *fleet.BundleDeployment) *fleet.BundleDeployment {
	if bd.DeletionTimestamp != nil || bd.Spec.StagedDeploymentID == "" || bd.Spec.StagedDeploymentID == bd.Spec.DeploymentID ||
		len(deployment.Artifacts(bd)) > 0 {
		return nil
	}
	staged := *bd
	staged.Spec.DeploymentID, staged.Spec.Options = bd.Spec.StagedDeploymentID, bd.Spec.StagedOptions
	return &staged
}

// visitPending loads a pending bundle for the bundle that prunes. It fails if the hub is unreachable: nothing is deleted in doubt.
func (r *Reconciler) visitPending(ctx context.Context, other *pass, pruning string, visit func(helmdeployer.Job, error)) error {
	session, bd := other.session, other.bd
	unavailable := helmdeployer.Job{Name: bd.Name, Options: bd.Spec.Options}
	if other.staged {
		pruning += "/staged" // a marker of its own, which the preview of the pending version does not reset
	}
	done, ok := r.Quarantine.BeginPreview(pruning, bd.Name, bd.Spec.DeploymentID)
	if !ok {
		visit(unavailable, errors.New("it may have crashed the agent"))
		return nil
	}
	defer done()
	other.Reconciler, other.status, other.log = r, bd.Status, logrus.WithField("bundleDeployment", bd.Namespace+"/"+bd.Name)
	job, err := other.job(ctx)
	if err != nil {
		if _, err := session.Deployment(ctx, bd.Namespace, bd.Name); err != nil && !apierrors.IsNotFound(err) {
			return err
		}
		job = unavailable
	}
	visit(job, err)
	return nil
}

// errPostponed ends a reconcile whose deployment is already scheduled and in the status.
var errPostponed = errors.New("the upgrade is postponed")

// postponement is when an upgrade that prunes may start.
type postponement struct {
	inputs inputs
	until  time.Time
}

// postpone requeues an upgrade that prunes. Bundles that are changed together reach the agent one by one, and the one that
// receives an object may come second.
func (p *pass) postpone(until time.Time) error {
	p.memory.about(p.bd.Name, func(n *note) { n.due, n.postponed = true, postponement{p.inputs(), until} })
	// False would put the bundle in state ErrApplied.
	set(&p.status, fleet.BundleDeploymentConditionDeployed, true,
		fmt.Sprintf("waiting %s before pruning, in case objects are moving to another bundle", p.Pace.Handover), p.Clock.Now())
	p.again(p.bd.Name, until.Sub(p.Clock.Now()))
	return errPostponed
}

// isPending reports whether a bundle may declare objects that it does not own yet.
func isPending(bd *fleet.BundleDeployment) bool {
	if bd.DeletionTimestamp != nil || bd.Spec.DeploymentID == "" {
		return false
	}
	return !isMonitored(bd.Spec, bd.Status) || slices.ContainsFunc(bd.Status.ModifiedStatus, func(m fleet.ModifiedStatus) bool { return m.Exist })
}
