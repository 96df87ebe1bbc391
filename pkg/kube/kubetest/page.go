package kubetest

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func compareNames(a, b objectID) int {
	return cmp.Or(cmp.Compare(a.namespace, b.namespace), cmp.Compare(a.name, b.name))
}

// page returns the part of a list that the parameters limit and continue select, sorted by namespace and name. Later pages have
// the resource version of the first. Unlike those of a real API server, they show the current objects.
func (st *store) page(wanted filter, query url.Values) ([]*unstructured.Unstructured, metav1.ListMeta) {
	metadata := metav1.ListMeta{ResourceVersion: strconv.FormatInt(st.revision, 10)}
	var last objectID
	if token := strings.SplitN(query.Get("continue"), "/", 3); len(token) == 3 {
		metadata.ResourceVersion, last.namespace, last.name = token[0], token[1], token[2]
	}
	limit, err := strconv.Atoi(query.Get("limit"))
	isLimited := err == nil && limit > 0

	var ids []objectID
	for id := range st.objects {
		if wanted.covers(id) && (last.name == "" || compareNames(id, last) > 0) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, compareNames)
	items := []*unstructured.Unstructured{}
	for _, id := range ids {
		if !wanted.matches(st.objects[id]) {
			continue
		}
		if isLimited && len(items) == limit {
			metadata.Continue = metadata.ResourceVersion + "/" + last.namespace + "/" + last.name
			break
		}
		items, last = append(items, st.objects[id]), id
	}
	return items, metadata
}
