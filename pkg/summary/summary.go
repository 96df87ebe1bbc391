package summary

import (
	"encoding/json"
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/status/bdstatus"
)

const (
	// MaxEntries is how many of those that are not ready a summary names.
	MaxEntries = 10
	// MaxSize bounds a summary, in bytes of JSON.
	MaxSize = 128 << 10
	// onEarlierVersion follows a cause that is not about the newest version.
	onEarlierVersion = ", on an earlier version"
	// onOutdatedVersion follows the failure of a version that a fix or a rollback is to replace.
	onOutdatedVersion = ", on an outdated version"
)

// Entry is one of those that a summary counts: a deployment, or a bundle.
type Entry struct {
	Name    string
	State   fleet.BundleState
	Message string
	// Modified and NonReady are its resources that differ, and those that are not ready.
	Modified []fleet.ModifiedStatus
	NonReady []fleet.NonReadyStatus
	// Reason is why it is not ready, as one word.
	Reason string
	// Cluster is set if the entry stands for a cluster, so that the summary can count those that are not connected.
	Cluster *fleet.Cluster

	final, changedOutsideFleet bool
}

// EntryOf returns the entry of a deployment, relative to the version want. If the cluster only waits for its turn or for its
// agent, the entry has no message, so that the caller can give a more specific one.
func EntryOf(name string, bd *fleet.BundleDeployment, want string) Entry {
	state := bdstatus.Of(bd, bdstatus.Target{Want: want})
	entry := Entry{Name: name, State: state.Released, Reason: string(state.Reason), Message: state.Cause}
	aboutEarlierVersion := state.Released == fleet.WaitApplied && (state.Unready() || state.Phase == bdstatus.Drifted)
	switch {
	case aboutEarlierVersion && state.Unready():
		entry.Reason, entry.Message = string(bdstatus.EarlierVersionNotReady), state.Cause+onEarlierVersion
	case aboutEarlierVersion:
		entry.Reason, entry.Message = string(bdstatus.EarlierVersionModified), state.Cause+onEarlierVersion
	case state.Reason == bdstatus.Rollout, state.Reason == bdstatus.Agent, state.Reason == bdstatus.Paused:
		entry.Message = ""
	}
	if bd != nil {
		entry.Modified, entry.NonReady = bd.Status.ModifiedStatus, bd.Status.NonReadyStatus
		// A paused cluster is judged by the version that it has, but the staged one may be the fix.
		isSuperseded := bd.Spec.StagedDeploymentID != "" && bd.Spec.StagedDeploymentID != want
		entry.final = state.FailedOn(want) && state.Final && !isSuperseded
		entry.changedOutsideFleet = bdstatus.ManualChangeNotice(&bd.Status) != ""
		hasNextVersion := want != "" && (isSuperseded || want != state.DeploymentID)
		hasProblem := state.DeployFailed() || state.Unready()
		if hasProblem && hasNextVersion && !aboutEarlierVersion {
			entry.Message += onOutdatedVersion
		}
	}
	return entry
}

// Add counts one more. Those that are not ready are named, the first MaxEntries of them; a state and reason that
// have no example yet take the place of a second one.
func Add(s *fleet.BundleSummary, entry Entry) {
	s.DesiredReady++
	if count := bdstatus.Counter(s, entry.State); count != nil {
		*count++
	}
	if entry.State == fleet.Ready {
		return
	}
	isOffline := entry.Cluster != nil && bdstatus.IsOffline(entry.Cluster)
	if isOffline {
		s.Offline++
	}
	neverConnected := isOffline && bdstatus.IsWait(entry.State) && bdstatus.NeverConnected(entry.Cluster)
	if neverConnected {
		s.NeverConnected++
	}
	addExample(s, fleet.NonReadyResource{
		Name: entry.Name, State: entry.State, Reason: entry.Reason, Message: entry.Message, NeverConnected: neverConnected,
		ModifiedStatus: entry.Modified, NonReadyStatus: entry.NonReady,
		Final: entry.final && !isOffline, ChangedOutsideFleet: entry.changedOutsideFleet,
	})
}

// Merge counts all that another summary counts. That may be what an agent wrote, who may write its cluster's status: it is
// believed no further than what an agent says of one deployment.
func Merge(s *fleet.BundleSummary, other fleet.BundleSummary) {
	addCount(&s.DesiredReady, other.DesiredReady)
	for _, state := range states {
		addCount(bdstatus.Counter(s, state), *bdstatus.Counter(&other, state))
	}
	for _, example := range other.NonReadyResources[:min(len(other.NonReadyResources), MaxEntries)] {
		if bdstatus.Counter(s, example.State) != nil {
			addExample(s, example)
		}
	}
}

// states are all that a summary counts.
var states = bdstatus.CountedStates

func addExample(s *fleet.BundleSummary, example fleet.NonReadyResource) {
	if len(s.NonReadyResources) < MaxEntries {
		s.NonReadyResources = append(s.NonReadyResources, cut(example))
		return
	}
	// Clusters that have never connected are listed only while there is room.
	if example.NeverConnected {
		return
	}
	for i := len(s.NonReadyResources) - 1; i >= 0 && s.NeverConnected > 0; i-- {
		if s.NonReadyResources[i].NeverConnected {
			s.NonReadyResources = append(slices.Delete(s.NonReadyResources, i, i+1), cut(example))
			return
		}
	}
	// This runs for every cluster of a large rollout, so it allocates nothing.
	alike := func(entry fleet.NonReadyResource) (n int) {
		for _, have := range s.NonReadyResources {
			if have.State == entry.State && have.Reason == entry.Reason {
				n++
			}
		}
		return n
	}
	if alike(example) > 0 {
		return
	}
	for i := len(s.NonReadyResources) - 1; i >= 0; i-- {
		if alike(s.NonReadyResources[i]) > 1 {
			s.NonReadyResources = append(slices.Delete(s.NonReadyResources, i, i+1), cut(example))
			return
		}
	}
}

// cut keeps of an example what fits into a summary. Only those that are kept are cut: of a thousand clusters that is a few.
func cut(example fleet.NonReadyResource) fleet.NonReadyResource {
	example.Name, example.Message = printable(example.Name, 2*maxName), shortened(example.Message, maxCause)
	example.Reason = printable(example.Reason, maxWord)
	example.ModifiedStatus, example.NonReadyStatus = modifiedOf(example.ModifiedStatus), nonReadyOf(example.NonReadyStatus)
	return example
}

// WorstOf is the worst state that a summary counts, empty where all are Ready.
func WorstOf(s fleet.BundleSummary) fleet.BundleState {
	var have []fleet.BundleState
	for _, state := range states {
		if *bdstatus.Counter(&s, state) > 0 {
			have = append(have, state)
		}
	}
	return Worst(have...)
}

// ReadyCondition reports whether all entries are ready. Otherwise the text has one part for each state, the most urgent first,
// as in "no such kind: ErrApplied(2) [Cluster ws/a and 1 more]". word says what the entries are: Cluster or Bundle.
func ReadyCondition(s fleet.BundleSummary, word string) (ready bool, text string) {
	text, _ = bdstatus.ReadyMessage(s, word)
	return text == "", text
}

// Bound makes a summary fit into MaxSize: details go until it does. Characters that JSON writes as six can make it larger
// than its length says; names and messages alone fit in any case.
func Bound(s *fleet.BundleSummary) {
	for i := len(s.NonReadyResources) - 1; i >= 0 && size(s) > MaxSize; i-- {
		s.NonReadyResources[i].ModifiedStatus, s.NonReadyResources[i].NonReadyStatus = nil, nil
	}
}

func size(s *fleet.BundleSummary) int {
	encoded, err := json.Marshal(s)
	if err != nil {
		return 0
	}
	return len(encoded)
}
