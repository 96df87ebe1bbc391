package delivery_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/rancher/fleet/e2e/stage"
)

// B20: a hub with another key refuses the tokens of all agents. They come back by themselves, and what runs stays.
func TestHubWithAnotherKeyGetsItsAgentsBackAndTakesNothingAway(t *testing.T) {
	if stage.Reduced(t, "keys replaced:", 0, 1) == 0 {
		t.Skip("it takes minutes until the hub imports silent clusters again")
	}
	b := theBed(t)
	const name = "restored"
	b.create(t, newBundle(name, toBoth(), configMap("cm", "a")))
	b.awaitReady(t, name, 2)
	first, second := b.uid(t, one, name), b.uid(t, two, name)

	require.NoError(t, b.Hub.RotateServiceAccountKey(stage.Until(t, patience)))
	b.restartHub(t) // with a new token, as a kubelet would give it
	b.change(t, name, valueOf("b"))
	b.awaitValue(t, one, name, "cm", "b")
	b.awaitValue(t, two, name, "cm", "b")
	b.awaitReady(t, name, 2)
	b.awaitIntact(t, one, name, first)
	b.awaitIntact(t, two, name, second)
}
