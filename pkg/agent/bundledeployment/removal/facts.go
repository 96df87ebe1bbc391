// Package removal decides what happens to a bundle whose BundleDeployment is missing: whether its releases are uninstalled or
// kept as leftovers, in which order, and what its record says afterwards. Only releases.go sends requests.
package removal

import (
	"slices"
	"time"

	"github.com/rancher/fleet/pkg/agent/record"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/helmdeployer"

	"github.com/rancher/fleet/pkg/common/names"
)

// Observation is what the agent has read about a missing BundleDeployment.
type Observation struct {
	// MissingSince is when the hub first confirmed that it is missing.
	MissingSince time.Time
	// Cause is set if the hub has recorded the deletion, and Watched if its watch has delivered it.
	Cause   handoff.Cause
	Watched bool
	// KeepResources is set if the hub has recorded that option with the deletion.
	KeepResources bool
	// Outdated is set if the deletion was decided by a restored hub, or comes from its backup.
	Outdated bool
	// Releases is empty if the record suffices.
	Releases []helmdeployer.Deployed
	// ObjectsGone is set if a leftover has neither Secrets nor objects, as after helm uninstall.
	ObjectsGone bool
	// TakenOver is set if another bundle has installed the only release of a leftover.
	TakenOver bool
	// Unmanaged is set if the namespace of the recorded release has left the list of a limited agent.
	Unmanaged bool
	// Unreadable is set if such an agent could not list the releases in that namespace, so that Releases proves nothing.
	Unreadable bool
	// Request is the current prune request. Prune is set if it is new and names this bundle.
	Request          string
	Prune, SkipHooks bool
	// Successor is a bundle that names the same release, and has yet to take it over.
	Successor string
	// Dependents may have to be uninstalled first.
	Dependents []Dependent
	// Terminating are the objects that remain after its own uninstall.
	Terminating []helmdeployer.ObjectRef
}

// Facts is everything that a decision depends on.
type Facts struct {
	Observation
	Bundle string
	Record record.Record
	// Cluster is the name of the current Cluster. Origin identifies it, if that was read.
	Cluster, Origin string
	// Manual is what a Helm user has done to the release.
	Manual helmdeployer.ManualChange
	// WasKept is set if the release was already kept during this session with the hub.
	WasKept bool
	Now     time.Time
	Pace    Pace
}

// Pace holds the delays.
type Pace struct {
	// Confirmation is the time between the two checks that a BundleDeployment is missing.
	Confirmation time.Duration
	// DependentGrace is how long an uninstall waits in case a dependent is deleted too.
	DependentGrace time.Duration
	// DependentPoll and MaxObjectPoll are the intervals for checking dependents and terminating objects.
	DependentPoll, MaxObjectPoll time.Duration
}

// IsKept reports whether an earlier decision to keep the release still holds.
func (f Facts) IsKept() bool { return f.WasKept && !f.Prune }

// BackoffRemaining returns the time until an uninstall may run its hooks again.
func (f Facts) BackoffRemaining() time.Duration {
	if f.Prune || f.Record.Removal.HookFailures == 0 {
		return 0
	}
	return max(f.Record.Removal.RetryAt.Sub(f.Now), 0)
}

// RemovesAgent also recognizes the agent's release from when its Cluster had another name.
func (f Facts) RemovesAgent() bool {
	containsAgent := slices.ContainsFunc(f.Releases, func(d helmdeployer.Deployed) bool { return d.Agent })
	return f.Bundle == names.AgentBundle(f.Cluster) || f.Record.Running.Agent || containsAgent
}

// KeepsResources reports whether the hub's record or any of the releases has keepResources.
func (f Facts) KeepsResources() bool {
	if f.hubKeepsResources() {
		return true
	}
	if len(f.Releases) == 0 {
		return f.Record.Running.Options.KeepResources
	}
	return slices.ContainsFunc(f.Releases, func(d helmdeployer.Deployed) bool { return d.KeepResources })
}

// hubKeepsResources also reads the agent's record, which replaces the hub's once an uninstall has begun.
func (f Facts) hubKeepsResources() bool { return f.KeepResources || f.Record.Removal.KeepResources }

// LeavesObjects reports whether objects are meant to remain after the uninstall.
func (f Facts) LeavesObjects() bool { return f.RemovesAgent() || f.KeepsResources() }

// isRemovedByHub reports whether the hub has recorded that the bundle must be uninstalled.
func (f Facts) isRemovedByHub() bool { return f.Cause == handoff.Deleted || f.Cause == handoff.Dropped }

// isOfOtherHub relies on the releases only if the record has no origin.
func (f Facts) isOfOtherHub() bool {
	if recorded := f.Record.Wanted.Origin; recorded != "" {
		return isOtherOrigin(recorded, f.Origin)
	}
	return slices.ContainsFunc(f.Releases, func(d helmdeployer.Deployed) bool { return isOtherOrigin(d.Origin, f.Origin) })
}

// isOtherOrigin is false if either is unknown.
func isOtherOrigin(a, b string) bool { return a != "" && b != "" && a != b }
