package scale

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/bench/simulated"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// workspaces returns their names. The last one may have fewer clusters.
func (m *measurement) workspaces() []string {
	names := []string{stage.Workspace}
	for i := 1; i*m.WorkspaceSize < m.Clusters; i++ {
		names = append(names, fmt.Sprint("bench-", i))
	}
	return names
}

func (m *measurement) createTokens(ctx context.Context) error {
	for _, workspace := range m.workspaces() {
		token, err := m.hub.NewToken(ctx, workspace, "bench", fleet.ClusterRegistrationTokenSpec{TTL: &metav1.Duration{Duration: 2 * runTimeout}})
		if err != nil {
			return err
		}
		m.tokens = append(m.tokens, token)
	}
	return nil
}

// addAgents registers n more agents, and waits for their first heartbeats.
func (m *measurement) addAgents(ctx context.Context, n int) error {
	ctx, cancel := context.WithCancelCause(ctx)
	first := len(m.started())
	var group errgroup.Group
	group.SetLimit(m.Concurrency + 1) // one goroutine starts the others
	group.Go(func() error {
		for i := first; i < first+n && ctx.Err() == nil; i++ {
			group.Go(func() error {
				err := m.addAgent(ctx, i)
				if err != nil {
					cancel(err)
				}
				return err
			})
		}
		return nil
	})
	err := m.await(ctx, "agents have joined", first+n, func() (int, error) { return len(m.started()), nil })
	cancel(nil)
	return cmp.Or(err, group.Wait())
}

func (m *measurement) addAgent(ctx context.Context, number int) error {
	token := m.tokens[number/m.WorkspaceSize%len(m.tokens)]
	agent, err := simulated.StartWithIntervals(ctx, token, fmt.Sprint("bench-", number), simulated.Intervals{Heartbeat: m.Heartbeat, Checkin: m.Checkin})
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.agents = append(m.agents, agent)
	return nil
}

func (m *measurement) started() []*simulated.Agent {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.agents
}

func (m *measurement) stopAgents() {
	var stopping sync.WaitGroup
	for _, agent := range m.started() {
		stopping.Go(agent.Stop)
	}
	stopping.Wait()
}

func (m *measurement) sum(of func(simulated.Activity) int) (total int) {
	for _, agent := range m.started() {
		total += of(agent.Activity())
	}
	return total
}

// awaitAgents waits until done is true for all agents. It sends no requests.
func (m *measurement) awaitAgents(ctx context.Context, what string, done func(simulated.Activity) bool) error {
	agents := m.started()
	return m.await(ctx, what, len(agents), func() (n int, _ error) {
		for _, agent := range agents {
			if done(agent.Activity()) {
				n++
			}
		}
		return n, nil
	})
}

// awaitDeployed waits until each agent has reported on that many BundleDeployments.
func (m *measurement) awaitDeployed(ctx context.Context, each int) error {
	return m.await(ctx, "BundleDeployments are deployed", each*len(m.started()), func() (int, error) {
		return m.sum(func(a simulated.Activity) int { return min(a.Deployed, each) }), nil
	})
}
