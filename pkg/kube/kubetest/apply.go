package kubetest

import (
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apimachinery/pkg/util/managedfields/managedfieldstest"
)

// apply serves a forced server-side apply. There is no schema, so all lists are atomic.
func (s *Server) apply(w http.ResponseWriter, r *http.Request, to target) {
	desired, err := decode(to.Body)
	if err != nil {
		Fail(w, http.StatusBadRequest, metav1.StatusReasonBadRequest, err.Error())
		return
	}
	existing := s.store.objects[idOf(to)]
	live := existing.DeepCopy()
	if live == nil {
		live = &unstructured.Unstructured{}
		live.SetGroupVersionKind(to.kind.GroupVersionKind)
	}
	manager := managedfieldstest.NewFakeFieldManager(managedfields.NewDeducedTypeConverter(), to.kind.GroupVersionKind)
	merged, err := manager.Apply(live, desired, r.URL.Query().Get("fieldManager"), true)
	switch {
	case err != nil:
		Fail(w, http.StatusBadRequest, metav1.StatusReasonBadRequest, err.Error())
	case existing != nil:
		s.write(w, to, existing, merged.(*unstructured.Unstructured))
	default:
		writeJSON(w, http.StatusCreated, s.store.put(idOf(to), merged.(*unstructured.Unstructured)))
		s.announce()
	}
}
