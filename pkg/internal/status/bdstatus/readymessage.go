package bdstatus

import (
	"fmt"
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/safetext"
)

const (
	// maxReadyMessage leaves room in a condition for what controllers append.
	maxReadyMessage  = conditions.MaxMessage - 128
	maxDriftExamples = 4
)

// CountedStates are the states that a summary counts.
var CountedStates = []fleet.BundleState{
	fleet.ErrApplied, fleet.WaitApplied, fleet.Modified, fleet.OutOfSync, fleet.Pending, fleet.NotReady, fleet.Ready,
}

// ReadyMessage describes as many of a summary's states as fit into a condition, the most urgent first. It also returns the
// entries whose cause it quotes. The text is empty if all entries are ready.
func ReadyMessage(s fleet.BundleSummary, word string) (text string, quoted []fleet.NonReadyResource) {
	add := func(part string) (fits bool) {
		switch {
		case text == "":
			text = safetext.Shorten(part, maxReadyMessage)
		case len(text)+len("; ")+len(part) <= maxReadyMessage:
			text += "; " + part
		default:
			return false
		}
		return true
	}
	described := map[fleet.BundleState]bool{fleet.Ready: true}
	for _, entry := range slices.SortedStableFunc(slices.Values(s.NonReadyResources), CompareUrgency) {
		count := Count(s, entry.State)
		if count <= 0 || described[entry.State] {
			continue
		}
		described[entry.State] = true
		// Rancher looks for the name of the state in the message.
		if !add(fmt.Sprintf("%s: %s(%d) [%s %s]", CauseOf(entry), entry.State, count, word, AndMore(entry.Name, OthersLike(s, entry)))) {
			return text, quoted
		}
		quoted = append(quoted, entry)
		// Users write diff.comparePatches from these differences.
		for _, m := range entry.ModifiedStatus[:min(len(entry.ModifiedStatus), maxDriftExamples)] {
			if !add(m.String()) {
				return text, quoted
			}
		}
	}
	for _, state := range CountedStates {
		count := Count(s, state)
		if count <= 0 || described[state] {
			continue
		}
		if !add(fmt.Sprintf("%s(%d)", state, count)) {
			break
		}
	}
	return text, quoted
}
