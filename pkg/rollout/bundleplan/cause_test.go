package bundleplan

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/policy"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/bundle/target"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/status/bdstatus"
	"github.com/rancher/fleet/pkg/status/summary"
)

var update = flag.Bool("update", false, "write the golden files")

// clusterStates are the causes that need a certain BundleDeployment, so that no cluster has two of them.
var clusterStates = []Cause{CauseRestorePause, CauseWithdrawal, CauseNoRevision, CauseRolledBack}

var allCauses = append([]Cause{
	CauseBlocked, CauseHeld, CauseWorkspacePause, CauseDenied, CauseMissingGroup, CauseOldAgent, CauseDependency, CauseLimit,
	CauseFailedElsewhere, CauseGate, CauseBundlePaused, CauseClusterPaused,
}, clusterStates...)

var edge = types.NamespacedName{Namespace: "ws", Name: "edge"}

// snapshotWith returns an update from revision 1 to 2, with the circumstances in which the cluster edge has each of the causes.
func snapshotWith(t *testing.T, causes ...Cause) *Snapshot {
	f := newOneCluster(t)
	f.cluster.Status.Agent.LastSeen = metav1.NewTime(planTime)
	f.history.Bundle.Spec.RolloutStrategy = &fleet.RolloutStrategy{}
	f.place.Deployment.Status.NonModified = true
	for _, cause := range causes {
		f.addToObjects(cause)
	}
	s := &Snapshot{
		History: f.history, Candidate: f.version(cmp.Or(f.history.Rollback.To, 2)), Restore: f.restore,
		Earlier: map[int64]*Version{1: f.version(1), 3: {Refused: assert.AnError}}, Places: map[types.NamespacedName]*Place{edge: f.place},
	}
	for _, cause := range causes {
		addToSnapshot(t, s, cause)
	}
	return s
}

func (f *oneCluster) addToObjects(cause Cause) {
	spec := &f.history.Bundle.Spec
	switch cause {
	case CauseBlocked:
		f.place.Blocked = "the namespace is being deleted"
	case CauseHeld:
		f.resumes()
	case CauseMissingGroup:
		spec.Targets = append(spec.Targets, fleet.BundleTarget{ClusterGroup: "shops"})
		f.history.Revisions[0].Annotations = map[string]string{groupsAnnotation: `[{"namespace":"ws","name":"shops","selector":{}}]`}
	case CauseLimit:
		spec.RolloutStrategy.MaxUnavailable = new(intstr.FromInt32(0))
	case CauseFailedElsewhere:
		spec.RolloutStrategy.OnFailure = fleet.OnFailurePause
	case CauseGate:
		spec.RolloutStrategy.Partitions = []fleet.Partition{{Name: "shops", ClusterName: "edge", RequireApproval: true}}
	case CauseBundlePaused:
		spec.Paused = true
	case CauseClusterPaused:
		f.cluster.Spec.Paused = true
	case CauseRestorePause:
		f.pauses()
		f.place.Deployment = nil
	case CauseWithdrawal: // the Cluster's pause delays it
		f.place.Deployment.Spec.DeploymentID = f.id(2)
		revision.Annotate(f.place.Deployment, 2, f.id(1))
		f.cluster.Spec.Paused = true
	case CauseNoRevision:
		f.isTold(2)
		f.runs(2)
		f.place.Deployment.Annotations[revision.PreviousAnnotation] = fmt.Sprint(previousIsLost)
		f.rollsBack(true)
	case CauseRolledBack:
		f.isTold(3)
		f.runs(3)
		f.rollsBack(true)
	}
}

func addToSnapshot(t *testing.T, s *Snapshot, cause Cause) {
	switch cause {
	case CauseWorkspacePause:
		s.Pauses = map[string]string{"ws": "the workspace is paused"}
	case CauseDenied, CauseWithdrawal:
		s.Candidate.Denied = Denial("the version", errors.New("a Policy rejects it"))
	case CauseOldAgent:
		if first := &s.Candidate.Targets[0]; !first.IsReleased() {
			first.Unsupported = "the agent is too old"
		}
	case CauseDependency:
		db := &fleet.Bundle{ObjectMeta: metav1.ObjectMeta{Namespace: "ws", Name: "db"}}
		notInstalled := &Version{Requested: map[types.NamespacedName]*Target{edge: {Place: &Place{}}}}
		s.Dependencies = []Dependency{{History: History{Bundle: db}, Deployed: notInstalled}}
		s.Dependencies[0].Bundle = db
	case CauseFailedElsewhere:
		other := newOneCluster(t)
		other.isTold(2)
		status := &other.place.Deployment.Status
		status.Attempt = &fleet.DeploymentAttempt{DeploymentID: other.id(2), Final: true}
		conditions.SetCondition(&status.Conditions, fleet.BundleDeploymentConditionDeployed, metav1.ConditionFalse, "", "no such kind", planTime)
		failed := other.version(s.Candidate.Revision).Targets[0]
		failed.Cluster.Name = "other"
		failed.Cluster.Status.Agent.LastSeen = metav1.NewTime(planTime)
		s.Candidate.Targets = append(s.Candidate.Targets, failed)
		s.Places[failed.Key()] = other.place
		s.Earlier[1].Requested[failed.Key()] = nil
	}
}

func planAndForecast(t *testing.T, s *Snapshot) (Plan, ClusterForecast) {
	plan, _, err := Next(s, Memory{}, planTime)
	require.NoError(t, err)
	require.Empty(t, plan.Missing)
	forecast, err := Preview(s, planTime, nil)
	require.NoError(t, err)
	for _, change := range plan.Changes { // the controller reports the status after its writes
		s.Places[change.Cluster].Deployment = change.Deployment
	}
	return plan, forecast.Clusters[edge]
}

func TestForecastNamesASingleCause(t *testing.T) {
	for _, cause := range append([]Cause{""}, allCauses...) {
		_, forecast := planAndForecast(t, snapshotWith(t, cause))
		assert.Equal(t, cause, forecast.Cause)
		assert.Equal(t, cause == "", forecast.Wait == "", cause)
		assert.Equal(t, cause == "", forecast.Step.Promote, cause)
	}
}

// The golden file has a row for each pair: the cluster's step, its cause in the forecast and the status, and the reason of Ready.
func TestEachPairOfCauses(t *testing.T) {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "FIRST\tSECOND\tSTEP\tFORECAST\tSTATUS\tREADY")
	for i, first := range allCauses {
		if slices.Contains(clusterStates, first) {
			continue
		}
		for _, second := range allCauses[i+1:] {
			plan, forecast := planAndForecast(t, snapshotWith(t, first, second))
			assert.False(t, forecast.Step.Promote, "%s and %s release a version", first, second)
			assert.NotEmpty(t, forecast.Cause, "%s and %s", first, second)

			p, c := plan.planner, &plan.planner.clusters[0]
			entry, _ := p.summaryEntry(c)
			status := p.statusWait(c, forecast.Goal, entry.State)
			if entry.State != fleet.Ready {
				assert.Contains(t, entry.Message, status.message)
			}
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", first, second, stepName(forecast.Step), forecast.Cause,
				cmp.Or(status.cause, "-"), cmp.Or(plan.Report(0).ready.reason, "-"))
		}
	}
	require.NoError(t, table.Flush())
	const golden = "testdata/causes.txt"
	if *update {
		require.NoError(t, os.WriteFile(golden, []byte(text.String()), 0o644))
	}
	want, err := os.ReadFile(golden)
	require.NoError(t, err)
	assert.Equal(t, string(want), text.String())
}

func stepName(step target.Step) string {
	switch {
	case step.Create:
		return "create"
	case step.Sync:
		return "sync"
	case step.Stage:
		return "stage"
	}
	return "-"
}

func TestWorkspacePauseDoesNotHideAnUnreadyEarlierVersion(t *testing.T) {
	for isReady, want := range map[bool]bdstatus.Reason{true: bdstatus.Paused, false: bdstatus.EarlierVersionNotReady} {
		s := snapshotWith(t, CauseWorkspacePause)
		s.Places[edge].Deployment.Status.Ready = isReady
		plan, _ := planAndForecast(t, s)
		entry := plan.Report(0).status.Summary.NonReadyResources[0]
		assert.Equal(t, fleet.WaitApplied, entry.State)
		assert.Equal(t, string(want), entry.Reason)
		assert.Contains(t, entry.Message, "the workspace is paused")
	}
}

func TestWaitDoesNotHideAnUnreadyEarlierVersion(t *testing.T) {
	entryOf := func(cause Cause, isReady bool) fleet.NonReadyResource {
		s := snapshotWith(t, cause)
		s.Places[edge].Deployment.Status.Ready = isReady
		plan, _ := planAndForecast(t, s)
		return plan.Report(0).status.Summary.NonReadyResources[0]
	}
	for _, cause := range []Cause{CauseBlocked, CauseDenied, CauseMissingGroup, CauseDependency} {
		ready, unready := entryOf(cause, true), entryOf(cause, false)
		assert.Equal(t, bdstatus.UnreadyCause(nil)+", on an earlier version; "+ready.Message, unready.Message, cause)
		assert.Equal(t, string(bdstatus.EarlierVersionNotReady), unready.Reason, cause)
	}
	assert.Equal(t, string(bdstatus.Dependency), entryOf(CauseDependency, true).Reason)
	assert.Equal(t, string(bdstatus.AgentTooOld), entryOf(CauseOldAgent, false).Reason)
}

func TestDenialInAPausedWorkspace(t *testing.T) {
	s := snapshotWith(t, CauseDenied, CauseWorkspacePause)
	plan, forecast := planAndForecast(t, s)
	report := plan.Report(0)
	assert.Equal(t, policy.ReasonViolation, report.ready.reason)
	assert.Equal(t, s.Candidate.Denied.Error(), report.status.Summary.NonReadyResources[0].Message)
	assert.Equal(t, CauseWorkspacePause, forecast.Cause)
	assert.Empty(t, plan.Changes)
}

func TestEqualMessagesDoNotConfuseCauses(t *testing.T) {
	s := snapshotWith(t, CauseBlocked, CauseOldAgent)
	s.Places[edge].Blocked = s.Candidate.Targets[0].Unsupported
	plan, _ := planAndForecast(t, s)
	assert.NotEqual(t, "AgentTooOld", plan.Report(0).status.Summary.NonReadyResources[0].Reason)
}

func TestForecastOfAnInvalidRolloutKeepsTheDenial(t *testing.T) {
	s := snapshotWith(t, CauseDenied)
	s.Candidate.Bundle.Spec.RolloutStrategy.MaxUnavailable = new(intstr.FromString("many"))
	forecast, err := Preview(s, planTime, nil)
	require.Error(t, err)
	assert.Equal(t, CauseDenied, forecast.Clusters[edge].Cause)
}

func TestSummaryQuotesAgreesWithTheText(t *testing.T) {
	longError := fleet.NonReadyResource{Name: "ws/failed", State: fleet.ErrApplied, Message: strings.Repeat("e", 500)}
	// The second pause does not fit after the error, and the third is always shortened.
	for _, length := range []int{20, 400, 700} {
		for _, other := range append([]Cause{""}, allCauses...) {
			s := snapshotWith(t, other)
			s.Pauses = map[string]string{"ws": strings.Repeat("p", length)}
			plan, _ := planAndForecast(t, s)
			counts := plan.Report(0).status.Summary
			counts.NonReadyResources = append([]fleet.NonReadyResource{longError}, counts.NonReadyResources...)
			for failed := range 2 {
				counts.ErrApplied = failed
				_, text := summary.ReadyCondition(counts, "Cluster")
				assert.Equal(t, strings.Contains(text, s.Pauses["ws"]), plan.planner.summaryQuotes(CauseWorkspacePause, counts), "%s: %s", other, text)
			}
		}
	}
}

func TestReadyExplainsAHoldOnce(t *testing.T) {
	for _, other := range []Cause{"", CauseOldAgent, CauseWorkspacePause, CauseBundlePaused} {
		plan, _ := planAndForecast(t, snapshotWith(t, CauseHeld, other))
		message := plan.Report(0).ready.message
		assert.Equal(t, 1, strings.Count(message, plan.planner.holdReason(nil, plan.planner.Candidate.Revision, &review{})), "%s: %s", other, message)
	}
}
