package verdict

// This file builds the headlines that lists show: the cause, then where, then what Fleet did. It uses only fields. Where those
// are missing, there is no headline, and lists show the stored message.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/commitinfo"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/common/plural"
	"github.com/rancher/fleet/pkg/common/shortcause"
)

// bundleHeadline takes the result of ofRollout.
func bundleHeadline(b *fleet.Bundle, rollout Verdict) string {
	ready := conditions.GetCondition(b.Status.Conditions, fleet.BundleConditionReady)
	if ready == nil || rollout.Outdated || rollout.State == Deleting {
		return ""
	}
	problems := problemsOf(SummaryOf(b))
	hasOwnReason := ready.Reason != "" && !ShowsSummary(ready)
	switch {
	case !hasOwnReason && activeRollback(b.Status.Conditions) != nil:
		return headlineInRollback(b, rollout, problems)
	// Waits, drift and resources other than workloads have no headline.
	case len(problems) == 0 || problems[0].Problem.Short == "":
		return ""
	case !hasOwnReason:
		return describeProblems(b, problems)
	case ready.Reason == fleet.BundleReasonRolloutFailed && problems[0].Wait.Reason == "":
		for i := range problems {
			problems[i].Wait.Message = "" // each waits for the stopped rollout
		}
		return join(describeProblems(b, problems), "rollout stopped")
	}
	return "" // only the condition's message explains its reason
}

// headlineInRollback starts with what is wrong now, unless that is the cause of the rollback.
func headlineInRollback(b *fleet.Bundle, rollout Verdict, problems []sharedProblem) string {
	rollback := rollbackOf(b)
	if rollback.To == 0 {
		return ""
	}
	summary := SummaryOf(b)
	isUnfinished := slices.ContainsFunc(summary.NonReadyResources, func(entry fleet.NonReadyResource) bool {
		return !entry.NeverConnected && StoredCauses(entry).Wait.Reason != ""
	})
	cause, action := rollbackCause(b, rollback), "rolled back to "+versionName(b, rollback.To)
	switch {
	case slices.ContainsFunc(problems, func(p sharedProblem) bool { return p.Wait.Reason == noRevision }):
		action = "only partly " + action
	case isUnfinished:
		action = "being " + action
	}
	hasSameCause := slices.ContainsFunc(problems, func(p sharedProblem) bool { return p.shortProblem() == rollback.Failure.Cause })
	switch {
	case rollout.Level <= Healthy:
		return join(cause, action)
	case len(problems) == 0:
		return join(cause, action, Headline(summary, "cluster"))
	case hasSameCause && !isUnfinished:
		action += ", and still failing"
	case hasSameCause && len(problems) == 1: // it is the failure of the rejected version, and not of an earlier one
		p := problems[0]
		return join(p.shortProblem()+onClusters(b, p.first, p.others), action, p.Wait.Message)
	case !hasSameCause && cause != "":
		action += " after: " + cause
	}
	return join(describeProblems(b, problems), action)
}

// Rollback describes the rollback of a Bundle apart from the current state of its clusters.
type Rollback struct {
	Headline string
	// Cause is equal for Bundles that were rolled back for the same reason.
	Cause     string
	Automatic bool
	// Rejected is the revision that was rolled back, and RejectedName its commit or chart version.
	Rejected     fleet.RevisionInfo
	RejectedName string
	// FailedOn is a text such as " on edge-1", or empty.
	FailedOn string
}

// RollbackOf returns nil unless the Bundle's status reports a rollback.
func RollbackOf(b *fleet.Bundle) *Rollback {
	rollback := rollbackOf(b)
	if rollback.To == 0 {
		return nil
	}
	described := &Rollback{
		Headline:  join(rollbackCause(b, rollback), "rolled back to "+versionName(b, rollback.To)),
		Cause:     cmp.Or(rollback.Failure.Cause, rollback.Message),
		Automatic: rollback.Reason == fleet.BundleReasonRolloutFailed,
	}
	if i := slices.IndexFunc(b.Status.History, func(r fleet.RevisionStatus) bool { return r.Version == rollback.Rejected }); i >= 0 {
		described.Rejected = b.Status.History[i].RevisionInfo
		described.RejectedName = versionName(b, described.Rejected.Revision)
	}
	if failure := rollback.Failure; failure.Cluster != "" {
		described.FailedOn = onClusters(b, failure.Cluster, failure.Others)
	}
	return described
}

func rollbackOf(b *fleet.Bundle) (rollback revision.Rollback) {
	if activeRollback(b.Status.Conditions) != nil {
		rollback, _ = revision.RollbackOf(b) // the status reports an invalid one
	}
	return rollback
}

func rollbackCause(b *fleet.Bundle, rollback revision.Rollback) string {
	if failure := rollback.Failure; failure.Cause != "" {
		return shortcause.Limit(failure.Cause) + onClusters(b, failure.Cluster, failure.Others)
	}
	return shortcause.Limit(rollback.Message)
}

// RecordedCause returns why the rollback of a record in a Bundle's status was made. It is empty if that is unknown.
func RecordedCause(r fleet.ActionRecord) string {
	var rollback revision.Rollback
	if r.Action != fleet.RolloutRollback || json.Unmarshal([]byte(r.Annotation), &rollback) != nil {
		return ""
	}
	if failure := rollback.Failure; failure.Cause != "" {
		return failure.Cause + " on " + plural.AndMore(failure.Cluster, failure.Others)
	}
	return rollback.Message
}

// versionName names a revision by its chart version or its commit, unless another revision has the same.
func versionName(b *fleet.Bundle, number int64) string {
	entry := cmp.Or(revision.Entry(b.Status.History, number), &fleet.RevisionStatus{})
	isAmbiguous := slices.ContainsFunc(b.Status.History, func(other fleet.RevisionStatus) bool {
		return other.Revision != number && other.Commit == entry.Commit && other.ChartVersion == entry.ChartVersion
	})
	switch {
	case isAmbiguous:
	case entry.ChartVersion != "":
		return entry.ChartVersion
	case entry.Commit != "":
		return commitinfo.Short(entry.Commit, entry.Tag)
	}
	return fmt.Sprint("revision ", number)
}

// onClusters leaves out the workspace if it is the Bundle's.
func onClusters(b *fleet.Bundle, first string, others int) string {
	return " on " + plural.AndMore(shortcause.Limit(strings.TrimPrefix(first, b.Namespace+"/")), others)
}

// sharedProblem is the entries of a summary that have the same cause.
type sharedProblem struct {
	Causes
	first  string
	others int
}

// problemsOf returns the different problems in a summary, the most urgent first.
func problemsOf(s fleet.BundleSummary) (problems []sharedProblem) {
	for _, entry := range byUrgency(s) {
		causes := StoredCauses(entry)
		if isRejectedByHub(entry) && causes.Problem.Reason == "" {
			causes = Causes{Problem: causes.Wait}
		}
		i := slices.IndexFunc(problems, func(p sharedProblem) bool {
			return p.Problem.Reason == causes.Problem.Reason && p.Problem.Short == causes.Problem.Short && p.Wait.Reason == causes.Wait.Reason
		})
		switch {
		case !HasProblem(entry):
		case i >= 0:
			problems[i].others += 1 + entry.Unlisted
		case len(problems) == 0 || causes.Problem.Short != "" || OnCluster(entry).Level == Failing:
			problems = append(problems, sharedProblem{Causes: causes, first: entry.Name, others: entry.Unlisted})
		}
	}
	return problems
}

func describeProblems(b *fleet.Bundle, problems []sharedProblem) (text string) {
	for _, p := range problems[:min(len(problems), maxFailures)] {
		text = join(text, p.headline(onClusters(b, p.first, p.others)))
	}
	if more := len(problems) - maxFailures; more > 0 {
		text = join(text, plural.Count(more, "more cause"))
	}
	return text
}

func (c Causes) shortProblem() string { return cmp.Or(c.Problem.Short, c.Problem.Message) }

// headline returns the problem, where it is, and then the wait.
func (c Causes) headline(where string) string {
	problem := c.shortProblem() + where
	if c.Problem.Short != "" && c.Wait.Reason != "" && waitsForLaterVersion(c.Wait) {
		problem += onEarlierVersion
	}
	return join(problem, c.Wait.Message)
}

// clusterHeadline describes the summary of a Cluster, whose entries are bundles.
func clusterHeadline(s fleet.BundleSummary) string {
	problems := problemsOf(s)
	if len(problems) == 0 || problems[0].Problem.Short == "" {
		return ""
	}
	text := problems[0].headline(" in bundle " + plural.AndMore(problems[0].first, problems[0].others))
	if more := len(problems) - 1; more > 0 {
		text = join(text, plural.Count(more, "more cause"))
	}
	return text
}

// SourceHeadline returns the headline of the most urgent of a source's Bundles, and counts the others. What is broken now comes
// before what was rolled back. first is the Bundle that the source's message starts with, or nil if the source is ready.
func SourceHeadline(bundles []*fleet.Bundle, first *fleet.Bundle) string {
	first = withExitFirst(bundles, first)
	broken, rolledBack := 0, 0
	for _, b := range bundles {
		isRolledBack := activeRollback(b.Status.Conditions) != nil
		switch {
		case b == first, b.DeletionTimestamp != nil:
		case first == nil && isRolledBack:
			first = b
		case first != nil && IsBroken(b):
			broken++
		case isRolledBack:
			rolledBack++
		}
	}
	if first == nil {
		return ""
	}
	v := OfBundle(first)
	if v.Headline == "" && (rolledBack == 0 || !IsBroken(first)) {
		return ""
	}
	text := v.Brief()
	if len(bundles) > 1 {
		text = first.Name + ": " + text
	}
	if broken > 0 {
		text = join(text, plural.Count(broken, "other bundle")+" not ready")
	}
	if rolledBack > 0 {
		text = join(text, plural.Count(rolledBack, "other bundle")+" rolled back")
	}
	if added := addedLater(bundles, rollbackOf(first)); len(added) > 0 {
		text = join(text, "added later and still installed: "+plural.AndMore(added[0], len(added)-1))
	}
	return text
}

// addedLater names the Bundles that the rollback of a GitRepo has left installed.
func addedLater(bundles []*fleet.Bundle, rollback revision.Rollback) (names []string) {
	added := strings.Fields(rollback.Added)
	for _, b := range bundles {
		if b.DeletionTimestamp == nil && slices.Contains(added, b.Name) {
			names = append(names, b.Name)
		}
	}
	return names
}
