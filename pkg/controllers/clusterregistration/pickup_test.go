package clusterregistration

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clocktesting "k8s.io/utils/clock/testing"
)

func TestALoneGrantYieldsToTheCredentialsRole(t *testing.T) {
	h := joining(t, created(now))
	h.pickupLead = pickupLead

	require.NoError(t, h.look(t, "request-1"))
	require.NoError(t, h.look(t, "request-1"))
	assert.NotNil(t, h.credential())
	assert.Empty(t, h.reportCalls)
	assert.False(t, h.live("request-1").Status.Granted)

	h.Clock.(*clocktesting.FakePassiveClock).SetTime(now.Add(pickupLead))
	require.NoError(t, h.look(t, "request-1"))
	assert.Equal(t, []string{applyReport}, h.reportCalls)
	assert.True(t, h.live("request-1").Status.Granted)
	assert.Len(t, h.minted, 1)
}

func TestAGrantDoesNotYieldWhileOthersWait(t *testing.T) {
	h := joining(t, created(now))
	h.pickupLead = pickupLead
	h.registrations.Add(request(named("request-2"), ofClient("client2"), created(now)))

	require.NoError(t, h.look(t, "request-1"))

	assert.True(t, h.live("request-1").Status.Granted)
}
