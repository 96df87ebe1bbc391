package agent_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rancher/fleet/e2e/lab"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// A bundle is deployed with the rights that the hub grants, its drift is corrected, and it goes when the hub has it no
// more, whether the agent sees that or was away.
func TestTheLifeOfABundle(t *testing.T) {
	b := newBed(t)
	stop := b.agent()
	b.deploy("first", func(bd *fleet.BundleDeployment) { bd.Spec.CorrectDrift = &fleet.CorrectDrift{Enabled: true} })
	b.deploy("second", nil)
	uid := b.isReady("first")
	b.isReady("second")

	_, err := b.Kube.CoreV1().ConfigMaps(b.apps).Patch(stage.Context(b.t), "first", types.MergePatchType, []byte(`{"data":{"key":"spoilt"}}`), metav1.PatchOptions{})
	require.NoError(t, err)
	stage.AwaitObject(t, b.Cluster, stage.ConfigMaps, b.apps, "first", "drift is corrected", func(cm *corev1.ConfigMap) bool {
		return cm.Data["key"] == "wanted"
	})
	assert.Equal(t, uid, b.isReady("first"))

	b.remove("first")
	b.isGone("first")

	stop()
	b.remove("second")
	assert.NotEmpty(t, b.uid("second"), "nobody is there to remove it")
	stop = b.agent()
	b.isGone("second")
	b.checkRecord(t, stop)
}

// E10: a hub that is taken down, in whatever order, takes nothing from its clusters. A credential that is refused is left
// to the unit tests: the API server honours the token of a deleted account for some seconds more.
func TestAHubThatIsTakenDownRemovesNothing(t *testing.T) {
	for name, takeDown := range map[string]func(b *bed){
		"the namespace is deleted": func(b *bed) {
			require.NoError(b.t, b.Kube.CoreV1().Namespaces().Delete(stage.Context(b.t), b.clusterNamespace, metav1.DeleteOptions{}))
		},
		"another of the same names takes its place": func(b *bed) {
			require.NoError(b.t, b.Kube.CoreV1().Namespaces().Delete(stage.Context(b.t), b.clusterNamespace, metav1.DeleteOptions{}))
			stage.AwaitDeleted(b.t, b.Cluster, stage.Namespaces, "", b.clusterNamespace)
			b.namespace(b.clusterNamespace)
			b.grantPlace()
		},
		"the definition is deleted": func(b *bed) {
			require.NoError(b.t, b.Dynamic.Resource(stage.Definitions).Delete(stage.Context(b.t), "bundledeployments.fleet.cattle.io", metav1.DeleteOptions{}))
		},
		"the rights are taken": func(b *bed) {
			require.NoError(b.t, b.Kube.RbacV1().RoleBindings(b.clusterNamespace).Delete(stage.Context(b.t), account, metav1.DeleteOptions{}))
			b.remove("app")
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "the namespace is deleted" {
				stage.RequireFull(t, "other cases also delete the namespace, and restart the agent without permissions")
			}
			var b *bed
			if name == "the definition is deleted" { // the other tests need the CRD
				b = newBedOn(t, installHub(t, lab.New(t)))
			} else {
				b = newBed(t)
			}
			stop := b.agent()
			b.deploy("app", nil)
			uid := b.isReady("app")
			takeDown(b)
			b.requireKept("app", uid)
			// One that starts now must not think otherwise.
			stop()
			b.agent()
			b.requireKept("app", uid)
		})
	}
}

// requireKept fails if the bundle's ConfigMap is deleted or replaced during the observation window. A UID is never reused,
// so one read at the end covers the whole window.
func (b *bed) requireKept(name string, uid types.UID) {
	b.t.Helper()
	time.Sleep(aWhile)
	require.Equal(b.t, uid, b.uid(name))
}
