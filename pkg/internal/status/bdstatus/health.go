package bdstatus

import (
	"cmp"
	"fmt"
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/internal/registration/enrollment"
)

// StateNeverConnected is shown for a declared cluster that has never connected, and for a bundle that targets only such clusters.
const StateNeverConnected = "NeverConnected"

// Health is what views show for a bundle or its source. The API's states rank a wait above a crash, and count the declared
// clusters that have never connected.
type Health struct {
	// State is the most urgent state on the clusters that have joined, or that of the rollout. It is empty if the API's state applies.
	State string `json:"state,omitempty"`
	// Failing is set if a cluster needs a fix, as opposed to waiting or starting.
	Failing bool `json:"failing,omitempty"`
	// ReadyClusters leaves out the NeverConnected clusters. It is empty if there are none.
	ReadyClusters  string `json:"readyClusters,omitempty"`
	NeverConnected int    `json:"neverConnected,omitempty"`
}

// NeverConnected reports whether the hub waits for the first heartbeat of a declared cluster. c may be nil.
func NeverConnected(c *fleet.Cluster) bool {
	return c != nil && IsOffline(c) && enrollment.NeverConnected(c)
}

// IsWait reports whether a state only means that a version has not arrived.
func IsWait(state fleet.BundleState) bool {
	return state == fleet.WaitApplied || state == fleet.Pending
}

// WaitsOnlyForFirstJoins reports whether only clusters that have never connected keep the object from being ready.
func (h Health) WaitsOnlyForFirstJoins() bool {
	return h.State == string(fleet.Ready) || h.State == StateNeverConnected
}

// WithCounts sets the numbers of clusters. desired includes neverConnected.
func (h Health) WithCounts(ready, desired, neverConnected int) Health {
	if neverConnected > 0 {
		h.NeverConnected = neverConnected
		h.ReadyClusters = fmt.Sprintf("%d/%d", ready, desired-neverConnected)
	}
	return h
}

// HealthOf returns the health of a summary of clusters. It is Ready if all that have joined are ready, and there is at least one.
func HealthOf(s fleet.BundleSummary) Health {
	h := Health{Failing: HasFailure(s)}.WithCounts(s.Ready, s.DesiredReady, s.NeverConnected)
	allJoinedAreReady := s.NeverConnected > 0 && s.Ready+s.NeverConnected == s.DesiredReady
	switch {
	case allJoinedAreReady && s.Ready == 0:
		h.State = StateNeverConnected
	case allJoinedAreReady:
		h.State = string(fleet.Ready)
	case len(s.NonReadyResources) > 0:
		h.State = string(ShownState(slices.MinFunc(s.NonReadyResources, CompareUrgency)))
	}
	return h
}

// BundleHealth has no State if the status is out of date, or has a reason that concerns the whole Bundle, such as an approval.
func BundleHealth(b *fleet.Bundle) Health {
	h := HealthOf(b.Status.Summary)
	ready := conditions.GetCondition(b.Status.Conditions, fleet.BundleConditionReady)
	isCurrent := ready != nil && b.DeletionTimestamp == nil && b.Status.ObservedGeneration >= b.Generation
	switch {
	case !isCurrent, !ShowsSummary(ready), h.State == cmp.Or(ready.Reason, b.Status.Display.State):
		h.State = ""
	case ready.Reason != "" && IsWait(fleet.BundleState(h.State)): // the reason names the wait
		h.State = ""
	}
	return h
}

// ShownState returns the state of an entry, except that a workload which is down reads NotReady even if a newer version waits.
func ShownState(entry fleet.NonReadyResource) fleet.BundleState {
	if Reason(entry.Reason) == EarlierVersionNotReady {
		return fleet.NotReady
	}
	return entry.State
}

// HasFailure reports whether a summary has an entry that needs a fix.
func HasFailure(s fleet.BundleSummary) bool {
	return s.ErrApplied > 0 || slices.ContainsFunc(s.NonReadyResources, func(entry fleet.NonReadyResource) bool {
		return !entry.NeverConnected && Reason(entry.Reason).IsFailure()
	})
}
