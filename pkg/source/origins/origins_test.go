package origins

import (
	"fmt"
	"runtime"
	"sync"
	"testing"

	core "github.com/rancher/wrangler/v3/pkg/generated/controllers/core/v1"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/controllers/controllertest"
	"github.com/rancher/fleet/pkg/rollout/restorepause"
)

func newHub() (Record, *controllertest.Controller[*corev1.ConfigMap, *corev1.ConfigMapList]) {
	configMaps := controllertest.New[*corev1.ConfigMap, *corev1.ConfigMapList]("", "configmaps")
	return Record{ConfigMaps: configMaps, SystemNamespace: names.DefaultSystemNamespace, Workspace: "team", Secret: names.DefaultGitSecret}, configMaps
}

func TestOriginsSurviveARestore(t *testing.T) {
	const first, inherited, other = "https://git.example:443", "https://old.example:443", "https://other.example:443"
	original, configMaps := newHub()
	require.NoError(t, original.Add(first, false))
	require.NoError(t, original.Add(inherited, true))

	saved := configMaps.Live(original.SystemNamespace, names.CredentialOriginsConfigMap)
	require.NotNil(t, saved)
	assert.Regexp(t, "^cattle-fleet-", saved.Namespace, "rancher-backup and the guide's Velero command select all ConfigMaps of these namespaces")
	assert.NotContains(t, saved.Labels, "velero.io/exclude-from-backup")
	assert.Empty(t, saved.OwnerReferences, "its owner would have another UID after a restore")

	restored, configMaps := newHub()
	configMaps.Add(&corev1.ConfigMap{Data: saved.Data, ObjectMeta: metav1.ObjectMeta{
		Namespace: saved.Namespace, Name: saved.Name, UID: "restored", Labels: map[string]string{"velero.io/restore-name": "hub"},
	}})
	assert.True(t, restored.Has(first))
	assert.True(t, restored.Has(inherited))
	assert.ErrorContains(t, restored.CheckCached(other), "is not sent to "+other)
	assert.ErrorContains(t, restored.CheckLive(other), "is not sent to "+other)
	assert.Error(t, restored.Add(other, false), "it must not become the first origin")
}

func TestSecretGetsNoFirstOriginDuringARestore(t *testing.T) {
	const origin = "https://git.example:443"
	record, _ := newHub()
	leases := controllertest.New[*coordinationv1.Lease, *coordinationv1.LeaseList]("coordination.k8s.io", "leases")
	record.Leases = leases
	assert.ErrorContains(t, record.CheckLive(origin), "until the hub's controller has started")

	lease, err := leases.Create(restorepause.NewLease(record.SystemNamespace))
	require.NoError(t, err)
	assert.NoError(t, record.CheckLive(origin))

	restorepause.State{Paused: true}.WriteTo(lease)
	_, err = leases.Update(lease)
	require.NoError(t, err)
	assert.ErrorContains(t, record.CheckLive(origin), "paused for a restore")

	require.NoError(t, record.Add(origin, true))
	assert.NoError(t, record.CheckLive(origin), "the origins were restored")
}

// slowReads lets other workers run between a read and the write that follows it.
type slowReads struct{ core.ConfigMapController }

func (s slowReads) Get(namespace, name string, options metav1.GetOptions) (*corev1.ConfigMap, error) {
	defer runtime.Gosched()
	return s.ConfigMapController.Get(namespace, name, options)
}

func TestManyWorkspacesRecordTheirOriginsConcurrently(t *testing.T) {
	const workspaces = 200
	shared, configMaps := newHub()
	shared.ConfigMaps = slowReads{configMaps}
	var workers sync.WaitGroup
	for i := range workspaces {
		record := shared
		record.Workspace = fmt.Sprint("team-", i)
		workers.Go(func() { assert.NoError(t, record.Add("https://git.example:443", true)) })
	}
	workers.Wait()
	assert.Len(t, configMaps.Live(shared.SystemNamespace, names.CredentialOriginsConfigMap).Data, workspaces)
}
