package helmdeployer

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
)

const reasonNamespaceKept = "NamespaceKept"

func keptMessage(namespace, reason string) string {
	return fmt.Sprintf("Namespace %q was kept, because %s", namespace, reason)
}

// keptWarnings returns a deployment's warnings about the namespaces that it did not delete.
func keptWarnings(client *cluster.Client) (warnings []string) {
	kept := client.KeptNamespaces()
	for _, name := range slices.Sorted(maps.Keys(kept)) {
		warnings = append(warnings, keptMessage(name, kept[name]))
	}
	return warnings
}

// reportKept logs the namespaces that an uninstall did not delete, and creates an Event in each. The bundle has no status any more.
func (d *Deployer) reportKept(ctx context.Context, client *cluster.Client, owner Owner) {
	now := metav1.NewTime(d.cfg.Now())
	for name, reason := range client.KeptNamespaces() {
		message := fmt.Sprintf("Uninstalled bundle %s. %s", owner.BundleID, keptMessage(name, reason))
		releaseLog(owner).Warn(message)
		event := &corev1.Event{
			// A repeated uninstall adds no Event.
			ObjectMeta:     metav1.ObjectMeta{Name: fmt.Sprintf("%s.%.8x", name, sha256.Sum256([]byte(message)))},
			InvolvedObject: corev1.ObjectReference{APIVersion: "v1", Kind: "Namespace", Namespace: name, Name: name},
			Source:         corev1.EventSource{Component: names.AgentDeployment},
			Type:           corev1.EventTypeNormal, Reason: reasonNamespaceKept, Message: message, Count: 1, FirstTimestamp: now, LastTimestamp: now,
		}
		_, err := d.self.Kube.CoreV1().Events(name).Create(ctx, event, metav1.CreateOptions{})
		if apierrors.IsForbidden(err) { // a restricted agent may create Events only in its own namespace
			event.InvolvedObject.Namespace = d.cfg.Namespace // the API server requires that it matches the Event's
			_, err = d.self.Kube.CoreV1().Events(d.cfg.Namespace).Create(ctx, event, metav1.CreateOptions{})
		}
		if err != nil && !apierrors.IsAlreadyExists(err) {
			releaseLog(owner).Debugf("Failed to create an Event in namespace %s: %v", name, err)
		}
	}
}
