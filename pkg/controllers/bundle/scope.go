package bundle

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/labels"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/controllers/bundle/internal/hub"
	"github.com/rancher/fleet/pkg/internal/status/bdstatus"
	"github.com/rancher/fleet/pkg/names"
)

// sameForBundles says whether a change of a Cluster is none of a bundle's business. What its agent and the other
// controllers of the hub report all the time is in its status.
func sameForBundles(a, b *fleet.Cluster) bool {
	return a.UID == b.UID && (a.DeletionTimestamp == nil) == (b.DeletionTimestamp == nil) &&
		a.Spec.Paused == b.Spec.Paused && a.Spec.Revoked == b.Spec.Revoked &&
		a.Status.Namespace == b.Status.Namespace &&
		a.Status.Scheduled == b.Status.Scheduled && a.Status.ActiveSchedule == b.Status.ActiveSchedule &&
		bdstatus.IsOffline(a) == bdstatus.IsOffline(b) &&
		equality.Semantic.DeepEqual(a.Status.Agent.Capabilities, b.Status.Agent.Capabilities) &&
		equality.Semantic.DeepEqual(a.Labels, b.Labels) &&
		equality.Semantic.DeepEqual(given(a.Annotations), given(b.Annotations)) &&
		equality.Semantic.DeepEqual(a.Spec.TemplateValues, b.Spec.TemplateValues)
}

// given are the annotations that a person or a manager gave, without the hub's own records.
func given(annotations map[string]string) map[string]string {
	kept := make(map[string]string, len(annotations))
	for key, value := range annotations {
		switch key {
		case names.ImportAnnotation, names.IdentityAnnotation, names.PlaceAnnotation, names.LeavingAnnotation:
		default:
			kept[key] = value
		}
	}
	return kept
}

// wakeBundlesOf looks at the bundles that may choose a cluster, and at those that have.
func (h *handler) wakeBundlesOf(c *fleet.Cluster) {
	if c == nil {
		return
	}
	for _, namespace := range h.SourcesOf(c.Namespace) {
		h.wakeIndexed(hub.BundlesByChoice, namespace+hub.AnyCluster)
		h.wakeIndexed(hub.BundlesByChoice, namespace+hub.ByName+c.Name)
		if display := c.Labels[names.DisplayNameLabel]; display != "" && display != c.Name {
			h.wakeIndexed(hub.BundlesByChoice, namespace+hub.ByName+display)
		}
	}
	h.enqueueDeployedTo(c, bundleState.changeDelay)
}

// enqueueDeployedTo requeues the Bundles that have a BundleDeployment for the cluster.
func (h *handler) enqueueDeployedTo(c *fleet.Cluster, delay func(bundleState) time.Duration) {
	if c.Status.Namespace == "" {
		return
	}
	deployments, err := h.Deployments.Cache().List(c.Status.Namespace, labels.Everything())
	if err != nil {
		return
	}
	for _, bd := range deployments {
		if namespace, name := hub.BundleOf(bd); namespace != "" {
			h.waker.Wake(namespace, name, delay(h.stateOf(namespace, name)))
		}
	}
}

func (h *handler) wakeIndexed(index, key string) {
	bundles, err := h.Bundles.Cache().GetByIndex(index, key)
	if err != nil {
		return
	}
	for _, b := range bundles {
		h.enqueueChanged(b.Namespace, b.Name)
	}
}

func (h *handler) wakeMappedTo(ns *corev1.Namespace) {
	if ns == nil {
		return
	}
	mappings, err := h.Mappings.Cache().List("", labels.Everything())
	if err != nil {
		return
	}
	for _, m := range mappings {
		if hub.Selects(m.NamespaceSelector, ns.Labels) {
			h.wakeMapped(m)
		}
	}
}

// wakeMapped looks at the bundles of a mapping. Which of them it means is for them to see: what its selector says may have
// changed, and an unreadable one concerns all.
func (h *handler) wakeMapped(m *fleet.BundleNamespaceMapping) {
	bundles, err := h.Bundles.Cache().List(m.Namespace, labels.Everything())
	if err != nil {
		return
	}
	for _, b := range bundles {
		if hub.Selects(m.BundleSelector, b.Labels) {
			h.enqueueChanged(b.Namespace, b.Name)
		}
	}
}
