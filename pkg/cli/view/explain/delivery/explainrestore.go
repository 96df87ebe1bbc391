package delivery

// This file has the advice for releases that are held after a restore.

import (
	"fmt"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/decision"
	"github.com/rancher/fleet/pkg/rollout/bundleplan"
	"github.com/rancher/fleet/pkg/rollout/restorepause"
	"github.com/rancher/fleet/pkg/status/bdstatus"
	"github.com/rancher/fleet/pkg/status/fromstatus"
	"github.com/rancher/fleet/pkg/status/verdict"
)

// IsUnreported reports whether an entry of a Bundle's summary is held only until its cluster reports what it runs.
func IsUnreported(entry fleet.NonReadyResource) bool {
	return bundleplan.Cause(entry.WaitReason) == bundleplan.CauseUnreported
}

// forHold offers a confirmation only if a cluster is known to differ.
func (a advisor) forHold() string {
	unreported, hasReport := "", false
	for _, entry := range verdict.SummaryOf(a.bundle).NonReadyResources {
		if !IsUnreported(entry) {
			hasReport = hasReport || bdstatus.Reason(entry.Reason) == bdstatus.HeldAfterRestore
		} else if unreported == "" {
			unreported = entry.Name
		}
	}
	if unreported != "" && !hasReport {
		return fmt.Sprintf("Wait for cluster %s to report what it runs. If it does not, find out why with `fleet cluster explain %[1]s`.", unreported)
	}
	return fmt.Sprintf("Check what the clusters run, because a confirmation can downgrade them, and then run `%s`.", restorepause.ConfirmCommand(a.bundle, a.proposedRevision()))
}

// proposedRevision prefers the cluster's own proposal, because clusters can return to different revisions in an automatic rollback.
func (a advisor) proposedRevision() int64 {
	if a.deployment != nil {
		if proposal, isOpen := decision.ProposalOf(a.deployment); isOpen {
			return proposal.Revision
		}
	}
	if wanted := fromstatus.Of(a.bundle).WantedRevision(); wanted != nil {
		return wanted.Revision
	}
	return 0
}
