package drift

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func TestCorrectionKeepsLiveValuesOfIgnoredFields(t *testing.T) {
	thing := func(spec string) *unstructured.Unstructured {
		return objects(t, "apiVersion: example.com/v1\nkind: Thing\nmetadata: {name: a, namespace: default}\nspec: "+spec)[0]
	}
	for name, test := range map[string]struct{ pointer, declared, live, want string }{
		"changed":       {"/spec/a", "{a: 1, b: 1}", "{a: 2, b: 2}", "{a: 2, b: 1}"},
		"removed":       {"/spec/a", "{a: 1, b: 1}", "{b: 2}", "{b: 1}"},
		"escaped":       {"/spec/a~1b", "{a/b: 1}", "{a/b: 2}", "{a/b: 2}"},
		"nowhere":       {"/spec/x/0/z", "{a: 1}", "{a: 2}", "{a: 1}"},
		"added in list": {"/spec/l/0/b", "{l: [{a: 1}]}", "{l: [{a: 2, b: 2}]}", "{l: [{a: 1, b: 2}]}"},
		"appended item": {"/spec/l/1", "{l: [a]}", "{l: [b, c]}", "{l: [a, c]}"},
		"removed item":  {"/spec/l/1", "{l: [a, b]}", "{l: [c]}", "{l: [a]}"},
		"shifted item":  {"/spec/l/0/v", "{l: [{name: a, v: 1}]}", "{l: [{name: s, v: 3}, {name: a, v: 2}]}", "{l: [{name: a, v: 2}]}"},
	} {
		t.Run(name, func(t *testing.T) {
			correction := Correction{patches: compilePatches([]fleet.ComparePatch{{APIVersion: "example.com/v1", Kind: "Thing", JsonPointers: []string{test.pointer}}})}
			declared := thing(test.declared)
			assert.Equal(t, thing(test.want), correction.Desired(declared, thing(test.live)))
			assert.Equal(t, thing(test.declared), declared)
		})
	}
}

func TestScaleToZeroIsDriftUnlessByKEDA(t *testing.T) {
	const workload = "apiVersion: apps/v1\nkind: Deployment\n"
	for manager, patch := range map[string]string{"keda": "", "kubectl": `{"spec":{"replicas":2}}`} {
		assert.Equal(t, patch, pair{
			desired: workload + "metadata: {name: a}\nspec: {replicas: 2}",
			live:    workload + "metadata: {name: a, namespace: default, managedFields: [{manager: " + manager + ", subresource: scale}]}\nspec: {replicas: 0}",
		}.patchOf(t), manager)
	}
}

func TestCorrectionLeavesReplicasToAnActiveAutoscaler(t *testing.T) {
	const (
		workload   = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: a, namespace: default}\nspec: {replicas: %d}"
		autoscaler = "\n---\napiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\nmetadata: {name: a}\n" +
			"spec: {minReplicas: 2, maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}}"
	)
	for replicas, want := range map[int]int64{0: 3, 1: 1, 4: 4, 6: 6} {
		declared, live := objects(t, fmt.Sprintf(workload, 3)+autoscaler), ours(objects(t, fmt.Sprintf(workload, replicas)))
		found := Status(Input{Wanted: Wanted{Hash: ourHash, Namespace: "default", Objects: declared}, Live: live, Scope: scope})
		got, _ := whole(found.Correction.Desired(declared[0], live[0]).Object, "spec", "replicas")
		assert.Equal(t, want, got, "%d live replicas", replicas)
	}
}
