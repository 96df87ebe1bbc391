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
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
)

// agentKinds are all kinds that an agent's objects can be of. A kind stays here after the last object of it is gone.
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

// connect makes a client from the kubeconfig, which is untrusted.
func (h *handler) connect(f facts) (*clientfactory.Downstream, error) {
	cfg, err := clientconfig.ForDownstream(f.secret.Data[keyKubeconfig], f.config.AgentTLSMode, callTimeout)
	if err != nil {
		return nil, &importError{reason: reasonBadKubeconfig, final: true, err: fmt.Errorf("secret %s/%s, key %q: %w", f.secretNamespace, f.secret.Name, keyKubeconfig, err)}
	}
	cfg.UserAgent = h.UserAgent // its audit log tells who came
	return clientfactory.NewDownstream(cfg)
}

// clusterUID is what tells one cluster from another.
func clusterUID(ctx context.Context, d *clientfactory.Downstream) (string, error) {
	ns, err := d.Clients.CoreV1().Namespaces().Get(ctx, kubeSystem, metav1.GetOptions{})
	if err != nil {
		return "", fmt.Errorf("reading namespace %s: %w", kubeSystem, err)
	}
	if ns.UID == "" {
		return "", fmt.Errorf("namespace %s has no UID", kubeSystem)
	}
	return string(ns.UID), nil
}

// deploy applies the agent over what is there and removes nothing: an old agent runs until the new one has reported. The
// stored credential is left in place; the agent replaces it once it has tested the new one.
func (h *handler) deploy(ctx context.Context, d *clientfactory.Downstream, f facts, s site, objects []runtime.Object, bootstrap registration.Bootstrap) error {
	if err := h.occupy(ctx, d, f, s); err != nil {
		return err
	}
	if err := h.copyPullSecrets(ctx, d, f); err != nil {
		return err
	}
	if err := renewClass(ctx, d, objects); err != nil {
		return err
	}
	if s.namespace != nil {
		if err := updatePodSpec(ctx, d, objects); err != nil {
			return fmt.Errorf("updating the agent's Deployment: %w", err)
		}
	}
	if err := d.ApplySet(ctx, names.AgentSet(f.options.Scope), agentKinds, objects...); err != nil {
		return err
	}
	if err := h.stillMine(ctx, d, f, s.place); err != nil {
		return err
	}
	return writeSecret(ctx, d, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.options.Namespace, Name: names.AgentBootstrapSecret},
		Type:       corev1.SecretTypeOpaque,
		Data:       bootstrap.SecretData(),
	})
}

// writeSecret creates or updates a secret directly: the apply engine would repeat its first bytes in an annotation.
func writeSecret(ctx context.Context, d *clientfactory.Downstream, want *corev1.Secret) error {
	secrets := d.Clients.CoreV1().Secrets(want.Namespace)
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

// renewClass takes the agent's PriorityClass away where it is to be another: an API server changes none. It is made again
// right after; pods keep what they were given by it.
func renewClass(ctx context.Context, d *clientfactory.Downstream, objects []runtime.Object) error {
	for _, obj := range objects {
		want, ok := obj.(*schedulingv1.PriorityClass)
		if !ok {
			continue
		}
		classes := d.Clients.SchedulingV1().PriorityClasses()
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

// policyOf is what an API server puts in where nothing is said.
func policyOf(c *schedulingv1.PriorityClass) corev1.PreemptionPolicy {
	if c.PreemptionPolicy == nil {
		return corev1.PreemptLowerPriority
	}
	return *c.PreemptionPolicy
}
