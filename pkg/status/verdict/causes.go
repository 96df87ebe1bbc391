package verdict

import (
	"cmp"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/status/bdstatus"
)

// The reasons of waits that this package tells apart. The others are those of bdstatus, and the planner's causes.
const (
	// Refused means that the hub makes no plan for the Bundle.
	Refused bdstatus.Reason = "Refused"
	// Blocked means that the cluster's objects cannot be written, even if it has the newest version.
	Blocked bdstatus.Reason = "Blocked"
	// Denied means that a Policy rejects the version, or that it lacks a trusted signature.
	Denied bdstatus.Reason = "Denied"
	// ClusterPaused is spec.paused of the Cluster.
	ClusterPaused bdstatus.Reason = "ClusterPaused"

	gate  bdstatus.Reason = "Gate"
	limit bdstatus.Reason = "Limit"
	// noRevision means that the cluster cannot leave a version that has failed.
	noRevision bdstatus.Reason = "NoRevision"
)

// onEarlierVersion follows a problem that is not one of the newest version, which may be the fix.
const onEarlierVersion = ", on an earlier version"

// Cause is a reason for programs and a sentence for people. The zero value means that there is none.
type Cause struct {
	Reason  bdstatus.Reason
	Message string
	// Short is the Message of a problem in a few words, if the agent reports that.
	Short string
}

// Causes says why a bundle is not ready on a cluster. Neither part hides the other.
type Causes struct {
	// Problem is what is wrong with the version that the cluster has.
	Problem Cause
	// Wait is why the newest version is not applied yet.
	Wait Cause
}

// CausesOf returns what a BundleDeployment shows, relative to the version want. bd may be nil, and want may be empty.
func CausesOf(bd *fleet.BundleDeployment, state bdstatus.State, want string) Causes {
	reported := Cause{Reason: state.Reason, Message: state.Cause, Short: state.ShortCause}
	isProblem := state.Phase == bdstatus.Failed || state.Reason != bdstatus.MissingDependency && isProblemReason(state.Reason)
	if !isProblem {
		return Causes{Problem: problemBehindWait(bd), Wait: reported}
	}
	causes := Causes{Problem: reported}
	isStaged := bd.Spec.StagedDeploymentID != "" && bd.Spec.StagedDeploymentID != want
	hasNextVersion := want != "" && (isStaged || want != state.DeploymentID)
	switch {
	case hasNextVersion && bd.Spec.Paused:
		return causes.WithWait(waitFor(bdstatus.Paused))
	case hasNextVersion:
		return causes.WithWait(waitFor(bdstatus.Rollout))
	}
	return causes
}

// problemBehindWait describes the workloads of a BundleDeployment whose agent has not applied its version. The agent keeps
// reporting those of the previous one.
func problemBehindWait(bd *fleet.BundleDeployment) Cause {
	if bd == nil || bd.Status.Ready || !bdstatus.AnyKnownUnready(bd.Status.NonReadyStatus) {
		return Cause{}
	}
	problem := Cause{Reason: bdstatus.UnreadyReason(bd.Status.NonReadyStatus), Message: bdstatus.UnreadyCause(bd.Status.NonReadyStatus)}
	if bd.Status.AppliedDeploymentID != bd.Spec.DeploymentID {
		problem.Message += onEarlierVersion
		problem.Short = bdstatus.ShortUnreadyCause(bd.Status.NonReadyStatus)
	}
	return problem
}

func isProblemReason(reason bdstatus.Reason) bool {
	return reason.IsFailure() || reason == bdstatus.Resources || reason == bdstatus.Drift
}

// waitFor returns a wait whose reason says everything that is known.
func waitFor(reason bdstatus.Reason) Cause {
	return Cause{Reason: reason, Message: bdstatus.WaitCause(reason)}
}

// WithWait replaces the wait.
func (c Causes) WithWait(wait Cause) Causes {
	isFirstWait := c.Wait.Reason == ""
	if c.Problem.Reason != "" && isFirstWait && waitsForLaterVersion(wait) {
		c.Problem.Message += onEarlierVersion
	}
	c.Wait = wait
	return c
}

func waitsForLaterVersion(wait Cause) bool {
	return wait.Reason != Blocked && wait.Reason != noRevision
}

// String returns the problem, and then the wait.
func (c Causes) String() string { return join(c.Problem.Message, c.Wait.Message) }

// WaitsForHub reports whether there is a wait, and the agent is not known to have been given the version.
func (c Causes) WaitsForHub() bool {
	switch c.Wait.Reason {
	case "", bdstatus.Agent, bdstatus.Offline, bdstatus.Helm, bdstatus.Download, bdstatus.NamespaceUnreadable:
		return false
	}
	return true
}

// IsWaitVague reports whether a BundleDeployment only shows that a version waits, and the hub may know why.
func (c Causes) IsWaitVague() bool {
	return c.Wait.Reason == bdstatus.Rollout || c.Wait.Reason == bdstatus.Paused
}

// StoreIn sets the fields of a summary's entry that hold the causes.
func (c Causes) StoreIn(entry *fleet.NonReadyResource) {
	entry.ProblemReason = string(c.Problem.Reason)
	entry.ProblemMessage = c.Problem.Message
	entry.ShortCause = c.Problem.Short
	entry.WaitReason = string(c.Wait.Reason)
	entry.WaitMessage = c.Wait.Message
}

// StoredCauses reads a summary's entry. One from an earlier release has a single reason, which is a problem or a wait.
func StoredCauses(entry fleet.NonReadyResource) Causes {
	if entry.State == fleet.Ready {
		return Causes{}
	}
	if entry.ProblemReason != "" || entry.WaitReason != "" {
		return Causes{
			Problem: Cause{Reason: bdstatus.Reason(entry.ProblemReason), Message: entry.ProblemMessage, Short: entry.ShortCause},
			Wait:    Cause{Reason: bdstatus.Reason(entry.WaitReason), Message: entry.WaitMessage},
		}
	}
	problem := func(reason bdstatus.Reason, fallback string) Causes {
		return Causes{Problem: Cause{Reason: reason, Message: cmp.Or(entry.Message, fallback)}}
	}
	reason := bdstatus.Reason(entry.Reason)
	switch {
	case reason.IsFailure():
		return problem(reason, bdstatus.CauseUnknownError)
	case entry.State == fleet.ErrApplied:
		return problem(bdstatus.ApplyError, bdstatus.CauseUnknownError)
	case entry.State == fleet.NotReady, reason == bdstatus.EarlierVersionNotReady:
		return problem(bdstatus.UnreadyReason(entry.NonReadyStatus), bdstatus.UnreadyCause(entry.NonReadyStatus))
	case entry.State == fleet.Modified, reason == bdstatus.EarlierVersionModified:
		return problem(bdstatus.Drift, bdstatus.DriftCause(entry.ModifiedStatus))
	case reason == "" && entry.State == fleet.WaitApplied:
		reason = bdstatus.Agent
	case reason == "":
		reason = bdstatus.Rollout
	}
	return Causes{Wait: Cause{Reason: reason, Message: cmp.Or(entry.Message, bdstatus.WaitCause(reason))}}
}

// withCauses returns an entry with other causes, and their message.
func withCauses(entry fleet.NonReadyResource, causes Causes) fleet.NonReadyResource {
	causes.StoreIn(&entry)
	entry.Message = causes.String()
	return entry
}

// WaitsAtGate reports whether an entry waits for an earlier partition, a soak or an approval.
func WaitsAtGate(entry fleet.NonReadyResource) bool { return StoredCauses(entry).Wait.Reason == gate }
