package origins

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"

	"github.com/rancher/fleet/pkg/controllers/controllertest"
	"github.com/rancher/fleet/pkg/rollout/restorepause"
)

func TestSecretGetsItsFirstOriginOnceTheHubIsResumed(t *testing.T) {
	const origin = "https://git.example:443"
	record, _ := newHub()
	leases := controllertest.New[*coordinationv1.Lease, *coordinationv1.LeaseList]("coordination.k8s.io", "leases")
	record.Leases = leases
	lease := restorepause.NewLease(record.SystemNamespace)
	restorepause.State{Paused: true}.WriteTo(lease)
	lease, err := leases.Create(lease)
	require.NoError(t, err)
	require.ErrorContains(t, record.CheckLive(origin), "resume the hub")

	restorepause.State{}.WriteTo(lease)
	_, err = leases.Update(lease)
	require.NoError(t, err)
	require.NoError(t, record.CheckLive(origin))
	require.NoError(t, record.Add(origin, false))
	assert.True(t, record.Has(origin))
}
