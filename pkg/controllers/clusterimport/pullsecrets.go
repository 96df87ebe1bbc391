package clusterimport

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/internal/registration/pullsecret"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/kube/clientfactory"
)

// isPullSecret reports whether a Secret is for pulling images. Other Secrets in the hub's namespace give access to the hub, and a
// mistyped name must not copy one to a cluster.
func isPullSecret(secret *corev1.Secret) bool {
	return secret.Type == corev1.SecretTypeDockerConfigJson || secret.Type == corev1.SecretTypeDockercfg
}

// pullSecrets returns the hub's pull Secrets for an agent, unless the Cluster names its own. It calls missing for each unusable
// one.
func (h *handler) pullSecrets(in observed, missing func(name, why string)) ([]*corev1.Secret, error) {
	if in.cluster.Spec.AgentPullSecrets != nil {
		return nil, nil
	}
	var found []*corev1.Secret
	for _, ref := range in.options.PullSecrets {
		source, err := h.Secrets.Cache().Get(h.Names.System, ref.Name)
		switch {
		case apierrors.IsNotFound(err):
			missing(ref.Name, "does not exist; agents are deployed without it")
		case err != nil:
			return nil, fmt.Errorf("reading pull secret %s/%s: %w", h.Names.System, ref.Name, err)
		case !isPullSecret(source):
			missing(ref.Name, fmt.Sprintf("has type %.80q, which is not an image pull secret type, and is not copied to any cluster: correct the name, or create it with kubectl create secret docker-registry", source.Type))
		default:
			found = append(found, source)
		}
	}
	return found, nil
}

// pullDigest identifies the content of pull Secrets, and is never empty. Readers of the Cluster can see it, so it includes the
// UIDs, which keeps them from testing passwords against it.
func pullDigest(secrets []*corev1.Secret) string {
	sum := sha256.New()
	for _, s := range secrets {
		raw, _ := json.Marshal([]any{s.UID, s.Name, s.Type, s.Data}) // strings and bytes, which cannot fail
		sum.Write(raw)
	}
	return hex.EncodeToString(sum.Sum(nil))[:digestLength]
}

// isPulledWith reports whether the hub copies a Secret to clusters.
func (h *handler) isPulledWith(namespace, name string) bool {
	return namespace == h.Names.System && slices.ContainsFunc(h.Config.Get().ImagePullSecrets, func(r corev1.LocalObjectReference) bool { return r.Name == name })
}

// copyPullSecrets copies the Secrets in the hub's imagePullSecrets to the agent's namespace, unless the Cluster names its own.
func (h *handler) copyPullSecrets(ctx context.Context, downstream *clientfactory.Downstream, in observed) error {
	secrets, err := h.pullSecrets(in, func(name, why string) {
		logrus.WithField("secret", h.Names.System+"/"+name).Warn("A configured pull secret (imagePullSecrets) " + why)
	})
	if err != nil {
		return err
	}
	for _, source := range secrets {
		stored, err := kube.Optional(downstream.Clients.CoreV1().Secrets(in.options.Namespace).Get(ctx, source.Name, metav1.GetOptions{}))
		if err != nil {
			return fmt.Errorf("secret %s/%s: %w", in.options.Namespace, source.Name, err)
		}
		// The local agent can use the source itself.
		isCurrent := stored != nil && stored.Type == source.Type && equality.Semantic.DeepEqual(stored.Data, source.Data)
		if isCurrent {
			continue
		}
		if stored != nil && pullsecret.TakenOver(stored) != "" {
			logrus.WithFields(logrus.Fields{"cluster": keyOf(in.cluster), "secret": source.Name}).
				Info("The cluster's pull Secret is not updated, because " + pullsecret.TakenOver(stored))
			continue
		}
		err = writeSecret(ctx, downstream, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: in.options.Namespace, Name: source.Name},
			Type:       source.Type,
			Data:       source.Data,
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// refreshPullSecrets copies pull Secrets that changed since the import. The agent is not restarted, because the kubelet reads them
// at the next pull.
func (h *handler) refreshPullSecrets(ctx context.Context, downstream *clientfactory.Downstream, in observed, d decision) (status, error) {
	namespace, err := h.findAgentNamespace(ctx, downstream, in)
	if err != nil {
		return status{}, err
	}
	if namespace.clusterUID != in.record.ClusterUID {
		return h.installAgent(ctx, downstream, in, d.asInstall())
	}
	if err := h.copyPullSecrets(ctx, downstream, in); err != nil {
		return status{}, err
	}
	record := in.record
	record.PullSecrets = in.pullSecrets
	return status{}, hubError(h.writeRecord(in.cluster, record))
}
