package helmdeployer

import (
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"github.com/rancher/fleet/pkg/names"
)

// checkOtherAgent refuses to upgrade a release of another live agent on this cluster. An agent that moved to a new namespace
// for the same Cluster is not another agent.
func (op *operation) checkOtherAgent() error {
	notes := notesOf(op.last)
	namespace := notes[agentNamespaceAnnotation]
	moved := op.job.Origin != "" && notes[originAnnotation] == op.job.Origin
	if namespace == op.d.cfg.Namespace || moved || len(validation.IsDNS1123Label(namespace)) > 0 {
		return nil
	}
	live, err := op.hasLiveAgent(namespace)
	if err != nil {
		return fmt.Errorf("release %s/%s: checking for its agent in namespace %s: %w", op.namespace, op.name, namespace, err)
	}
	if live {
		return fmt.Errorf("release %s/%s belongs to the Fleet agent in namespace %s: set a different helm.releaseName or namespace, "+
			"or remove the bundle from that agent", op.namespace, op.name, namespace)
	}
	return nil
}

// hasLiveAgent reports whether a namespace has an agent Deployment that is scaled up, or an unexpired leader election Lease.
// The Deployment counts so that an agent does not lose its releases while it restarts.
func (op *operation) hasLiveAgent(namespace string) (bool, error) {
	self, err := op.d.self()
	if err != nil {
		return false, err
	}
	deployment, err := self.Kube.AppsV1().Deployments(namespace).Get(op.ctx, names.AgentDeployment, metav1.GetOptions{})
	if err == nil && ptr.Deref(deployment.Spec.Replicas, 1) > 0 {
		return true, nil
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return false, err
	}
	lease, err := self.Kube.CoordinationV1().Leases(namespace).Get(op.ctx, names.AgentElectionLease, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil || lease.Spec.RenewTime == nil {
		return false, err
	}
	lifetime := time.Duration(ptr.Deref(lease.Spec.LeaseDurationSeconds, 0)) * time.Second
	return op.d.cfg.Now().Before(lease.Spec.RenewTime.Add(lifetime)), nil
}
