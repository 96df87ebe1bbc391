package removal

import (
	"cmp"
	"time"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/status/bdstatus"
)

// Action is the next step of a removal.
type Action string

// The actions.
const (
	None            Action = "None"
	Wait            Action = "Wait"
	Keep            Action = "Keep"            // leave the release installed
	Uninstall       Action = "Uninstall"       // remove the releases, the copies and the record
	AwaitDependents Action = "AwaitDependents" // postpone the uninstall until the bundles that depend on it are gone
	AwaitSuccessor  Action = "AwaitSuccessor"  // keep the release running until another bundle has taken it over
	AwaitObjects    Action = "AwaitObjects"    // keep the record of an uninstalled bundle until its objects are gone
)

// Reasons of a Decision that appear only in the debug log. The others are a handoff.Cause, or the reason of a leftover.
const (
	WhyBackoff        = "Backoff"
	WhyKept           = "Kept"
	WhyOtherHub       = "OtherHub"
	WhyReleaseMissing = "ReleaseMissing"
	WhyRequested      = "Requested"
	WhyTerminating    = "Terminating"
	WhyUnconfirmed    = "Unconfirmed"
)

const reasonChangedOutside = string(bdstatus.ChangedOutsideFleet)

// Decision is an action and its reason.
type Decision struct {
	Action          Action
	Reason, Message string
	// After is when to decide again, or 0.
	After time.Duration
}

// Decide uninstalls only after two confirmations that the BundleDeployment is missing, and with proof that this hub deleted it.
// A hub that never promised such proof is trusted for what it deployed.
func Decide(f Facts) Decision {
	untilConfirmation := f.Pace.Confirmation - f.Now.Sub(f.MissingSince)
	changedAgain := f.Manual.Unowned && f.Manual.Revision != f.Record.Removal.ManualRevision
	lacksPromisedProof := f.Record.Wanted.Promised && !f.Watched
	switch {
	case len(f.Record.Terminating) > 0:
		return decideTerminating(f)
	case f.TakenOver:
		return Decision{Action: Uninstall, Reason: WhyReleaseMissing}
	case f.BackoffRemaining() > 0:
		return Decision{Action: Wait, Reason: WhyBackoff, After: f.BackoffRemaining()}
	case changedAgain:
		return keep(f, reasonChangedOutside, "it was changed outside Fleet again")
	case f.IsKept():
		return unlessGone(f, Decision{Action: None, Reason: WhyKept})
	case untilConfirmation > 0:
		return Decision{Action: Wait, Reason: WhyUnconfirmed, After: untilConfirmation}
	case f.Unmanaged && f.Prune: // it only drops the record
		return Decision{Action: Uninstall, Reason: WhyReleaseMissing}
	case f.Unmanaged:
		return keep(f, fleet.LeftoverReasonOutsideNamespaces, "its namespace is not in agent.namespaces")
	case f.Prune:
		return Decision{Action: Uninstall, Reason: WhyRequested}
	case IsChangedLeftover(&f.Record):
		return keep(f, reasonChangedOutside, "it was changed outside Fleet")
	case f.RemovesAgent(), f.isRemovedByHub():
		return uninstallInOrder(f, cmp.Or(f.Cause, handoff.Dropped))
	case f.Cause == handoff.Orphaned:
		return keep(f, fleet.LeftoverReasonNamespaceDeleted, "its Bundle was deleted with its namespace")
	case f.Outdated:
		return keep(f, fleet.LeftoverReasonUnknownToHub, "the hub has dropped it after a restore")
	case f.isOfOtherHub():
		return keep(f, WhyOtherHub, "it was deployed for another hub or a deleted Cluster")
	case f.Record.Wanted.Lost, lacksPromisedProof:
		return keep(f, fleet.LeftoverReasonUnknownToHub, "the hub has no trace of its deletion, and may have been restored")
	}
	return uninstallInOrder(f, handoff.Dropped)
}

func keep(f Facts, reason, message string) Decision {
	return unlessGone(f, Decision{Action: Keep, Reason: reason, Message: message})
}

// unlessGone cleans up the record and the copies if there is no release to keep. For this hub's leftovers, the record stands in
// for missing release Secrets.
func unlessGone(f Facts, kept Decision) Decision {
	wasKeptForOtherHub := kept.Action == None && !IsLeftover(&f.Record)
	isOtherHubs := kept.Reason == WhyOtherHub || wasKeptForOtherHub
	recordStandsIn := !isOtherHubs && !f.ObjectsGone && f.Record.Running.Release != ""
	if len(f.Releases) == 0 && !recordStandsIn && !f.Unreadable {
		return Decision{Action: Uninstall, Reason: WhyReleaseMissing}
	}
	return kept
}
