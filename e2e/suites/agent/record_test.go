package agent_test

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/registration"
)

// checkRecord restarts the agent without its hub, and then without the release Secrets.
func (b *bed) checkRecord(t *testing.T, stop func()) {
	b.deploy("guarded", func(bd *fleet.BundleDeployment) { bd.Spec.CorrectDrift = &fleet.CorrectDrift{Enabled: true} })
	b.isReady("guarded")
	stop()

	setKubeconfig := func(kubeconfig []byte) (previous []byte) {
		secrets := b.Kube.CoreV1().Secrets(b.agentNamespace)
		credential, err := secrets.Get(stage.Context(b.t), "fleet-agent", metav1.GetOptions{})
		require.NoError(t, err)
		previous, credential.Data[registration.KeyKubeconfig] = credential.Data[registration.KeyKubeconfig], kubeconfig
		_, err = secrets.Update(stage.Context(b.t), credential, metav1.UpdateOptions{})
		require.NoError(t, err)
		return previous
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = silent.Close() }()
	unreachable, err := clientconfig.BuildKubeconfig("https://"+silent.Addr().String(), b.CA(), "token", b.clusterNamespace)
	require.NoError(t, err)
	working := setKubeconfig(unreachable)
	stop = b.agent()
	_, err = b.Kube.CoreV1().ConfigMaps(b.apps).Patch(stage.Context(b.t), "guarded", types.MergePatchType, []byte(`{"data":{"key":"changed"}}`), metav1.PatchOptions{})
	require.NoError(t, err)
	stage.AwaitObject(t, b.Cluster, stage.ConfigMaps, b.apps, "guarded", "drift is corrected without the hub", func(cm *corev1.ConfigMap) bool {
		return cm.Data["key"] == "wanted"
	})
	stop()

	setKubeconfig(working)
	require.NoError(t, b.Kube.CoreV1().Secrets(b.apps).DeleteCollection(stage.Context(b.t), metav1.DeleteOptions{}, metav1.ListOptions{LabelSelector: "owner=helm"}))
	b.remove("guarded")
	b.agent()
	b.isGone("guarded")
}
