package bundledeployment

import (
	"context"
	"slices"

	"github.com/sirupsen/logrus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// withHandover runs a deployment or an uninstall that hands objects over to pending bundles instead of deleting them. Those
// bundles are requeued afterwards, because they may be backing off from the ownership conflict.
func (r *Reconciler) withHandover(ctx context.Context, session *attached, name string, call func(context.Context) error) error {
	var jobs []helmdeployer.Job
	err := call(helmdeployer.WithPending(ctx, func(ctx context.Context) (_ []helmdeployer.Job, err error) {
		jobs, err = r.pendingJobs(ctx, session, name)
		return jobs, err
	}))
	if err == nil {
		for _, job := range jobs {
			r.queue.Add(job.Name)
		}
	}
	return err
}

// pendingJobs skips a bundle whose own content is unavailable, so that it cannot block pruning for the others. It fails if
// the hub is unreachable: nothing is deleted in doubt.
func (r *Reconciler) pendingJobs(ctx context.Context, session *attached, except string) ([]helmdeployer.Job, error) {
	var jobs []helmdeployer.Job
	for _, bd := range session.all() {
		if bd.Name == except || !isPending(bd) || r.Quarantine.IsSuspect(bd.Name) {
			continue
		}
		other := &pass{Reconciler: r, session: session, bd: bd, status: bd.Status, log: logrus.WithField("bundleDeployment", bd.Namespace+"/"+bd.Name)}
		job, err := other.job(ctx)
		if err == nil {
			jobs = append(jobs, job)
		} else if _, err := session.Deployment(ctx, bd.Namespace, bd.Name); err != nil && !apierrors.IsNotFound(err) {
			return nil, err
		}
	}
	return jobs, nil
}

// isPending reports whether a bundle may declare objects that it does not own yet.
func isPending(bd *fleet.BundleDeployment) bool {
	if bd.DeletionTimestamp != nil || bd.Spec.DeploymentID == "" {
		return false
	}
	return !isMonitored(bd.Spec, bd.Status) || slices.ContainsFunc(bd.Status.ModifiedStatus, func(m fleet.ModifiedStatus) bool { return m.Exist })
}
