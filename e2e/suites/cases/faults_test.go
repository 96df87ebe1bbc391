package cases

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/lab"
	"github.com/rancher/fleet/e2e/shim"
	"github.com/rancher/fleet/e2e/stage"
	"github.com/rancher/fleet/pkg/names"
)

// importSteps are requests of a first import to its cluster.
var importSteps = []string{
	"get namespaces", "create namespaces", "list deployments", "create serviceaccounts", "create configmaps",
	"create clusterroles", "create clusterrolebindings", "create networkpolicies", "create deployments", "create secrets",
}

// A01: an error at any step is followed by another try, and ends no controller.
func TestAnImportThatFailsAtAnyStepIsMadeToItsEnd(t *testing.T) {
	b := shared(t)
	codes := []int{http.StatusForbidden, http.StatusConflict, http.StatusInternalServerError}
	for round := range stage.Reduced(t, "errors at each step:", 1, len(codes)) {
		faults := map[place]*shim.Injection{}
		for i, step := range importSteps {
			p, front := newPlace(), shim.Run(t, b.edge.URL, b.edge.CA())
			faults[p] = front.FaultNth(1, shim.Answer(codes[(round+i)%len(codes)]), func(r shim.Request) bool {
				return r.Verb+" "+r.Resource == step
			})
			b.manageThrough(t, p, front)
		}
		for p, fault := range faults {
			b.imported(t, p, "edge", "Imported")
			require.Len(t, fault.Hits(), 1, p.agents)
			_, err := b.AwaitAgent(until(t), b.edge, p.agents)
			require.NoError(t, err, "after %s", fault.Hits())
			_, err = b.edge.Kube.CoreV1().Secrets(p.agents).Get(t.Context(), names.AgentBootstrapSecret, metav1.GetOptions{})
			require.NoError(t, err, "after %s", fault.Hits())
		}
	}
	require.True(t, b.controller.Running())
}

// manageThrough writes a Cluster whose kubeconfig leads through a shim.
func (b *bed) manageThrough(t *testing.T, p place, front *shim.TLS) {
	t.Helper()
	token, err := b.edge.AdminToken()
	require.NoError(t, err)
	kubeconfig, err := lab.Kubeconfig{Name: "edge", Server: front.URL(), CA: front.CA(), Token: token}.Bytes()
	require.NoError(t, err)
	b.workspace(t, p.workspace)
	_, err = b.Hub.Kube.CoreV1().Secrets(p.workspace).Create(t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: kubeconfigOf("edge")}, Data: map[string][]byte{"value": kubeconfig},
	}, metav1.CreateOptions{})
	require.NoError(t, err)
	b.writeCluster(t, p, "edge")
}
