package join_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"helm.sh/helm/v3/pkg/strvals"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/charts"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/cli/setup/join/enroll"
	"github.com/rancher/fleet/pkg/cli/setup/join/removal"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/helmdeployer/helmclient"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/registration/enrollment"
)

func TestAFileAppliesItsRulesOnceTheAgentIsRemoved(t *testing.T) {
	w := startWorld(t)
	w.declare(fleet.ClusterSpec{ClientID: "id"})
	w.ok(w.enroll(""))
	w.ok(w.applyFile())
	w.register()
	pinned := w.cluster()
	pin := registration.Pin{Fingerprint: "0123456789abcdef0123456789abcdef", ClusterUID: "box-uid"}
	metav1.SetMetaDataAnnotation(&pinned.ObjectMeta, names.IdentityAnnotation, pin.Annotation())
	w.hub.Put(pinned)
	w.hub.Remove("ClusterRegistrationToken", "ws", "enroll-shop") // the next file gets a new token
	w.ok(w.enroll(someRules))
	require.ErrorContains(t, w.applyFile(), "--downstream-only --downstream-context CONTEXT`, and apply a file from `fleet cluster enroll ws/shop --replace")

	require.NoError(t, removal.RemoveDownstream(t.Context(), w.target()))
	require.NoError(t, enrollment.Check(w.cluster(), true))
	require.NoError(t, enroll.Enroll(t.Context(), w.target(), []*fleet.Cluster{w.cluster()}, enroll.Options{
		TTL: time.Hour, Replace: true, AgentValues: must(strvals.Parse(someRules)),
		Write: func(_ string, file []byte) error {
			w.file = file
			return nil
		},
	}))
	require.NoError(t, w.applyFile())

	assert.NotNil(t, w.deployment())
	installed := must(helmclient.Open(w.boxClient, agentNamespace, charts.Agent))
	assert.Subset(t, installed.Current.Config["agent"], must(strvals.Parse(someRules))["agent"])
}
