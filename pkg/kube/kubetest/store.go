package kubetest

import (
	"fmt"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
)

type objectID struct{ group, resource, namespace, name string }

// event is a change; before or after is nil when there was or is no object.
type event struct {
	revision      int64
	id            objectID
	before, after *unstructured.Unstructured
}

type store struct {
	revision int64
	objects  map[objectID]*unstructured.Unstructured
	events   []event
}

func newStore() store {
	return store{revision: 100, objects: map[objectID]*unstructured.Unstructured{}}
}

func idOf(to target) objectID {
	return objectID{to.kind.Group, to.kind.Resource, to.Namespace, to.Name}
}

// put stores obj as the next revision; UID and creation time stay what they were.
func (st *store) put(id objectID, obj *unstructured.Unstructured) *unstructured.Unstructured {
	st.revision++
	obj = obj.DeepCopy()
	before := st.objects[id]
	if before == nil {
		obj.SetUID(types.UID(fmt.Sprintf("uid-%d", st.revision)))
		obj.SetGeneration(1)
	} else {
		obj.SetUID(before.GetUID())
	}
	if id.namespace != "" {
		obj.SetNamespace(id.namespace)
	}
	obj.SetResourceVersion(strconv.FormatInt(st.revision, 10))
	st.objects[id] = obj
	st.events = append(st.events, event{revision: st.revision, id: id, before: before, after: obj})
	return obj.DeepCopy()
}

// remove deletes an object, or marks it where it has finalizers.
func (st *store) remove(id objectID) *unstructured.Unstructured {
	before := st.objects[id]
	if before == nil {
		return nil
	}
	if len(before.GetFinalizers()) > 0 {
		marked := before.DeepCopy()
		if marked.GetDeletionTimestamp() == nil {
			now := metav1.Now()
			marked.SetDeletionTimestamp(&now)
		}
		return st.put(id, marked)
	}
	st.revision++
	delete(st.objects, id)
	last := before.DeepCopy()
	last.SetResourceVersion(strconv.FormatInt(st.revision, 10))
	st.events = append(st.events, event{revision: st.revision, id: id, before: last})
	return last
}

// filter is what a list or a watch is limited to.
type filter struct {
	group, resource, namespace string
	labels                     labels.Selector
	fields                     fields.Selector
}

func (f filter) covers(id objectID) bool {
	return id.group == f.group && id.resource == f.resource && (f.namespace == "" || f.namespace == id.namespace)
}

func (f filter) matches(obj *unstructured.Unstructured) bool {
	if obj == nil {
		return false
	}
	kind, _, _ := unstructured.NestedString(obj.Object, "type")
	set := fields.Set{"metadata.name": obj.GetName(), "metadata.namespace": obj.GetNamespace(), "type": kind}
	set["involvedObject.apiVersion"], _, _ = unstructured.NestedString(obj.Object, "involvedObject", "apiVersion")
	set["involvedObject.uid"], _, _ = unstructured.NestedString(obj.Object, "involvedObject", "uid")
	set["status.clusterName"], _, _ = unstructured.NestedString(obj.Object, "status", "clusterName")
	return f.labels.Matches(labels.Set(obj.GetLabels())) && f.fields.Matches(set)
}

// Put stores an object directly, as another client would have, and returns it as stored. Its kind must be set.
func (s *Server) Put(obj runtime.Object) *unstructured.Unstructured { return s.PutWithUID(obj, "") }

// PutWithUID is Put, but a new object gets this UID and keeps its generation.
func (s *Server) PutWithUID(obj runtime.Object, uid types.UID) *unstructured.Unstructured {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	if err != nil {
		panic(err)
	}
	stored := &unstructured.Unstructured{Object: content}
	s.lock.Lock()
	defer s.lock.Unlock()
	defer s.announce()
	id := s.mustID(stored.GetKind(), stored.GetNamespace(), stored.GetName())
	isNew := s.store.objects[id] == nil
	s.store.put(id, stored)
	if isNew && uid != "" {
		s.store.objects[id].SetUID(uid)
		s.store.objects[id].SetGeneration(stored.GetGeneration())
	}
	return s.store.objects[id].DeepCopy()
}

// Object is a stored object, nil if there is none.
func (s *Server) Object(kind, namespace, name string) *unstructured.Unstructured {
	s.lock.Lock()
	defer s.lock.Unlock()
	return s.store.objects[s.mustID(kind, namespace, name)].DeepCopy()
}

// Remove deletes an object past the API.
func (s *Server) Remove(kind, namespace, name string) {
	s.lock.Lock()
	defer s.lock.Unlock()
	s.store.remove(s.mustID(kind, namespace, name))
	s.announce()
}

// Names are namespace/name of all objects of a kind.
func (s *Server) Names(kind string) []string {
	s.lock.Lock()
	defer s.lock.Unlock()
	names := []string{}
	for _, obj := range s.store.objects {
		if obj.GetKind() == kind {
			names = append(names, obj.GetNamespace()+"/"+obj.GetName())
		}
	}
	return names
}

func (s *Server) mustID(kind, namespace, name string) objectID {
	for _, known := range s.kinds {
		if known.Kind == kind {
			return objectID{known.Group, known.Resource, namespace, name}
		}
	}
	panic(fmt.Sprintf("kind %s is not served", kind))
}
