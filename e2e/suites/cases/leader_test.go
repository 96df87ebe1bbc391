package cases

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/proc"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/names"
)

// R10: several agents start at once; one registers.
func TestOfSeveralAgentsThatStartAtOnceOneRegisters(t *testing.T) {
	f := sharedFixture(t)
	for round := range stage.Reduced(t, "rounds:", 1, 50) {
		p := stage.NewTenant()
		f.manage(t, p, "edge")
		var agents []*proc.Process
		for i := range 3 {
			agents = append(agents, f.agent(t, p, fmt.Sprintf("agent-%d", i)))
		}
		f.connected(t, p, "edge")
		requests := f.requests(t, p.Workspace)
		require.Len(t, requests, 1, "round %d: %s", round, describe(requests))
		accounts, err := f.Hub.Kube.CoreV1().ServiceAccounts(stage.AgentsNamespace).List(t.Context(), metav1.ListOptions{})
		require.NoError(t, err)
		valid := 0
		for _, account := range accounts.Items {
			if account.Annotations[names.ClusterNamespaceAnnotation] == p.Workspace {
				valid++
			}
		}
		require.Equal(t, 1, valid, "round %d: request accounts", round)
		// The agents of all rounds together would overload the machine, and the hub would keep redeploying stopped ones.
		for _, agent := range agents {
			require.NoError(t, agent.Kill())
		}
		require.NoError(t, f.Hub.Dynamic.Resource(stage.Clusters).Namespace(p.Workspace).Delete(t.Context(), "edge", metav1.DeleteOptions{}))
	}
}

// R11, A11: the standby is passive; when the leader is killed it goes on with the credential that is stored.
func TestANewLeaderUsesTheStoredCredential(t *testing.T) {
	t.Parallel()
	// As in production, an agent's grace is longer than its lease: else the hub would heal what heals itself.
	f, p := secondFixture(t), stage.NewTenant()
	f.manage(t, p, "edge")
	first := f.agent(t, p, "agent-0")
	f.connected(t, p, "edge")
	f.agent(t, p, "agent-1")
	before := f.requests(t, p.Workspace)
	require.Len(t, before, 1)
	lease := f.heartbeat(t, p)
	require.Regexp(t, "^agent-0_[0-9a-f]{12}/", lease)

	require.NoError(t, first.Kill())
	started := time.Now()
	stage.Eventually(t, "a heartbeat of the other agent", func(ctx context.Context) (bool, string, error) {
		holder := f.heartbeat(t, p)
		return holder != lease, holder, nil
	})
	t.Logf("taken over after %s", time.Since(started).Round(time.Millisecond))
	require.Regexp(t, "^agent-1_[0-9a-f]{12}/", f.heartbeat(t, p))
	require.Equal(t, digest(lease), digest(f.heartbeat(t, p)), "another credential")
	after := f.requests(t, p.Workspace)
	require.Len(t, after, 1)
	require.Equal(t, before[0].UID, after[0].UID)
}

// heartbeat is the holder of a cluster's Lease.
func (f *fixture) heartbeat(t *testing.T, p stage.Tenant) string {
	t.Helper()
	cluster, err := stage.Get[fleet.Cluster](t.Context(), f.Hub, stage.Clusters, p.Workspace, "edge")
	require.NoError(t, err)
	lease, err := f.Hub.Kube.CoordinationV1().Leases(cluster.Status.Namespace).Get(t.Context(), names.HeartbeatLease, metav1.GetOptions{})
	require.NoError(t, err)
	if lease.Spec.HolderIdentity == nil {
		return ""
	}
	return *lease.Spec.HolderIdentity
}

// digest is the part of a holder that names the credential.
func digest(holder string) string {
	for i := len(holder) - 1; i >= 0; i-- {
		if holder[i] == '/' {
			return holder[i+1:]
		}
	}
	return holder
}

// A18: an agent that is asked to end does so cleanly and lets go of its lease, so that the next one starts at once.
func TestAnAgentThatIsStoppedReleasesItsLease(t *testing.T) {
	t.Parallel()
	f, p := sharedFixture(t), stage.NewTenant()
	f.manage(t, p, "edge")
	agent := f.agent(t, p, "agent-0")
	f.connected(t, p, "edge")
	requireCleanExit(t, agent)
	lease, err := f.edge.Kube.CoordinationV1().Leases(p.AgentNamespace).Get(t.Context(), names.AgentElectionLease, metav1.GetOptions{})
	require.NoError(t, err)
	require.Empty(t, *lease.Spec.HolderIdentity)
}

func requireCleanExit(t *testing.T, p *proc.Process) {
	t.Helper()
	code, err := p.Stop(grace)
	require.NoError(t, err)
	require.Zero(t, code, p.Tail(20))
}
