package clusterimport

import (
	"context"
	"fmt"
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/kube/clientfactory"
	"github.com/rancher/fleet/pkg/kube/desired"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/registration/kubeconfigsecret"
)

// agentKinds are all kinds that an agent's objects can have.
var agentKinds = []schema.GroupVersionKind{
	corev1.SchemeGroupVersion.WithKind("ServiceAccount"),
	corev1.SchemeGroupVersion.WithKind("ConfigMap"),
	rbacv1.SchemeGroupVersion.WithKind("ClusterRole"),
	rbacv1.SchemeGroupVersion.WithKind("ClusterRoleBinding"),
	networkingv1.SchemeGroupVersion.WithKind("NetworkPolicy"),
	policyv1.SchemeGroupVersion.WithKind("PodDisruptionBudget"),
	schedulingv1.SchemeGroupVersion.WithKind("PriorityClass"),
	appsv1.SchemeGroupVersion.WithKind("Deployment"),
}

const kubeSystem = "kube-system"

// connect creates a client from the kubeconfig, which is untrusted.
func (h *handler) connect(in observed) (*clientfactory.Downstream, error) {
	return h.connectWith(in, registration.KubeconfigTLSMode(in.cluster, in.config))
}

func (h *handler) connectWith(in observed, tlsMode string) (*clientfactory.Downstream, error) {
	cfg, err := clientconfig.ForDownstream(in.kubeconfig(), tlsMode, callTimeout)
	if err != nil {
		return nil, &importError{reason: reasonBadKubeconfig, final: true, err: fmt.Errorf("secret %s/%s, key %q: %w", in.secretNamespace, in.secret.Name, kubeconfigsecret.Key(in.cluster, in.secret), err)}
	}
	cfg.UserAgent = h.UserAgent // it appears in the cluster's audit log
	return clientfactory.NewDownstream(h.LeaseGuard.Config(cfg))
}

// clusterUID identifies a cluster by the UID of its kube-system namespace.
func clusterUID(ctx context.Context, downstream *clientfactory.Downstream) (string, error) {
	ns, err := downstream.Clients.CoreV1().Namespaces().Get(ctx, kubeSystem, metav1.GetOptions{})
	if err != nil {
		return "", fmt.Errorf("reading namespace %s: %w", kubeSystem, err)
	}
	if ns.UID == "" {
		return "", fmt.Errorf("namespace %s has no UID", kubeSystem)
	}
	return string(ns.UID), nil
}

// agentWriter is the apply set for an agent's objects on a downstream cluster.
type agentWriter struct {
	// namespace is the state before it was claimed.
	namespace agentNamespace
	setID     string
}

// Apply applies the agent over existing objects. An old agent keeps running until the new one has reported.
func (w agentWriter) Apply(ctx context.Context, _ desired.Owner, objects ...runtime.Object) error {
	downstream := w.namespace.downstream
	if err := deleteChangedPriorityClass(ctx, downstream, objects); err != nil {
		return err
	}
	if mayHaveAgent := w.namespace.object != nil; mayHaveAgent {
		if err := updatePodSpec(ctx, downstream, objects); err != nil {
			return fmt.Errorf("updating the agent's Deployment: %w", err)
		}
	}
	return downstream.ApplySet(ctx, w.setID, agentKinds, objects...)
}

// writeSecret creates or updates a Secret directly, because the apply engine would copy its first bytes into an annotation.
func writeSecret(ctx context.Context, downstream *clientfactory.Downstream, want *corev1.Secret) error {
	secrets := downstream.Clients.CoreV1().Secrets(want.Namespace)
	have, err := secrets.Get(ctx, want.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		_, err = secrets.Create(ctx, want, metav1.CreateOptions{})
	case err != nil:
	case have.Type == want.Type && equality.Semantic.DeepEqual(have.Data, want.Data):
		return nil
	default:
		updated := have.DeepCopy()
		updated.Data = maps.Clone(want.Data)
		_, err = secrets.Update(ctx, updated, metav1.UpdateOptions{})
	}
	if err != nil {
		return fmt.Errorf("secret %s/%s: %w", want.Namespace, want.Name, err)
	}
	return nil
}

// deleteChangedPriorityClass deletes the agent's PriorityClass if an immutable field has to change. The apply recreates it, and
// running Pods keep their priority.
func deleteChangedPriorityClass(ctx context.Context, downstream *clientfactory.Downstream, objects []runtime.Object) error {
	for _, obj := range objects {
		want, ok := obj.(*schedulingv1.PriorityClass)
		if !ok {
			continue
		}
		classes := downstream.Clients.SchedulingV1().PriorityClasses()
		have, err := classes.Get(ctx, want.Name, metav1.GetOptions{})
		switch {
		case apierrors.IsNotFound(err):
			continue
		case err != nil:
			return fmt.Errorf("reading PriorityClass %s: %w", want.Name, err)
		case have.Value == want.Value && policyOf(have) == policyOf(want):
			continue
		}
		if err := kube.Deleted(classes.Delete(ctx, want.Name, *kube.ByUID(have.UID))); err != nil {
			return fmt.Errorf("deleting PriorityClass %s to recreate it: %w", want.Name, err)
		}
	}
	return nil
}

// policyOf applies the API server's default.
func policyOf(c *schedulingv1.PriorityClass) corev1.PreemptionPolicy {
	if c.PreemptionPolicy == nil {
		return corev1.PreemptLowerPriority
	}
	return *c.PreemptionPolicy
}
