package scale

import (
	"context"
	"fmt"

	"github.com/rancher/fleet/e2e/bench"
	"github.com/rancher/fleet/e2e/internal/profiler"
)

// ProfileDir is where profiles are written, relative to the repository.
const ProfileDir = profiler.Dir

// BuildWithProfiler empties ProfileDir, builds a fleet binary that serves profiles, and returns its path.
func BuildWithProfiler(ctx context.Context, root string) (string, error) {
	return profiler.Build(ctx, root)
}

// startProfiles profiles the hub's running processes until stop is called.
func (m *measurement) startProfiles(ctx context.Context, phase string) (stop func()) {
	if !m.Profile {
		return func() {}
	}
	sources := map[string]profiler.Source{bench.ProcessAPIServer: profiler.OfAPIServer(m.hub.Hub.Kube)}
	for _, process := range []string{bench.ProcessController, bench.ProcessGitJob, bench.ProcessGateway} {
		if m.meter.pid(process) != 0 {
			sources[process] = profiler.OfFleet(m.sockets, func() int { return m.meter.pid(process) })
		}
	}
	return profiler.Start(ctx, m.Hub, fmt.Sprintf("%d-%s", m.Clusters, phase), sources)
}
