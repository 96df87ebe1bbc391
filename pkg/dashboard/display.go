package dashboard

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/explain"
	"github.com/rancher/fleet/pkg/internal/status/bdstatus"
	"github.com/rancher/fleet/pkg/internal/status/detail"
	"github.com/rancher/fleet/pkg/overview"
	"github.com/rancher/fleet/pkg/safetext"
)

const (
	maxMessageLength = 1000
	// maxGistLength fits a sentence about a Pod or a dependency whole. Only long errors of Helm are shortened.
	maxGistLength = 400
	rolledBack    = string(fleet.RevisionRolledBack)
)

var templateFuncs = template.FuncMap{
	"tone":            tone,
	"deploymentTone":  deploymentTone,
	"deploymentState": deploymentState,
	"clusterBadge":    clusterBadge,
	"badge":           func(state any, tone string) badge { return badge{State: fmt.Sprint(state), Tone: tone} },
	"readyBundles":    readyBundles,
	"join":            strings.Join,
	"relative":        relative,
	"link":            linkTo,
	"commit":          shortCommit,
	"version":         versionName,
	"message":         func(text string) string { return plainText(text, maxMessageLength) },
	"gist":            func(text string) string { return plainText(text, maxGistLength) },
	"brief":           func(text string) string { return plainText(text, 120) },
	"word":            func(text any) string { return plainText(fmt.Sprint(text), 40) },
	"split":           strings.Split,
	"count": func(n int, noun string) string {
		if n != 1 {
			noun += "s"
		}
		return fmt.Sprint(n, " ", noun)
	},
}

// plainText returns untrusted text as one line, without drift patches and credentials in URLs.
func plainText(text string, limit int) string {
	text = safetext.ReplaceURLCredentials(detail.WithoutPatch(text), "")
	return safetext.ForTerminal(safetext.Shorten(strings.Join(strings.Fields(text), " "), limit), limit)
}

// tone returns the CSS class that gives a state its color and symbol. Other states are the reasons of failed conditions.
func tone(state string) string {
	switch state {
	case "Ready", "Connected", "Running", "UpToDate", "Done", "Passed":
		return "good"
	case "Pending", "New", "WaitApplied", "Registering", "Syncing", "Waiting", "Upgrading", "WaitingForDependency", "Progressing", "Soaking",
		fleet.BundleReasonWaitingForOtherRollouts:
		return "busy"
	case "NotReady", "Modified", "Missing", "Orphaned", "OutOfSync", "HeldAfterRestore", "NoTargets", "Retained", "Leftover", explain.ReasonWaitingForApproval,
		fleet.BundleReasonClusterGroupMissing:
		return "warn"
	case "Revoked", "Deleting", "Unknown", "Not started", "Disabled", "Superseded", "Paused", bdstatus.StateNeverConnected, "":
		return "idle"
	}
	return "bad"
}

// badge is a state with the tone of its object, which can be worse than that of the state.
type badge struct{ State, Tone string }

// Color is that of the state, except that NotReady has the color of a failure if the workload crashes.
func (b badge) Color() string {
	if b.State == string(fleet.NotReady) && b.Tone == "bad" {
		return b.Tone
	}
	return tone(b.State)
}

// Failing reports whether a second badge is needed for a failure that the state does not reveal.
func (b badge) Failing() bool { return b.Tone == "bad" && b.Color() != "bad" }

// clusterBadge tells a cluster that has never asked to join from one that is joining, or was refused.
func clusterBadge(item overview.Item) badge {
	switch {
	case item.NeverConnected:
		return badge{State: bdstatus.StateNeverConnected, Tone: tone(bdstatus.StateNeverConnected)}
	case item.Health.Failing:
		return badge{State: item.State, Tone: "bad"}
	}
	return badge{State: item.State, Tone: tone(item.State)}
}

// deploymentState is NotReady for a workload that is down, even if a newer version waits.
func deploymentState(d *overview.Deployment) fleet.BundleState {
	return cmp.Or(fleet.BundleState(d.Detail.Health(d.State).State), d.State)
}

// deploymentTone separates failures from workloads that are still starting. Both have the state NotReady.
func deploymentTone(d *overview.Deployment) string {
	if d.Detail.Health(d.State).Failing {
		return "bad"
	}
	return tone(string(deploymentState(d)))
}

var tonesWorstFirst = []string{"bad", "warn", "busy", "idle", "good", ""}

func worseFirst(a, b string) int {
	return slices.Index(tonesWorstFirst, a) - slices.Index(tonesWorstFirst, b)
}

// neverConnectedLast compares two states.
func neverConnectedLast(a, b string) int {
	last := []string{bdstatus.StateNeverConnected}
	return slices.Index(last, a) - slices.Index(last, b)
}

func worst(tones ...string) string { return slices.MinFunc(tones, worseFirst) }

func needsAttention(tone string) bool { return tone == "bad" || tone == "warn" }

func shortCommit(commit string) string { return fmt.Sprintf("%.8s", safetext.ForTerminal(commit, 8)) }

// versionName names a version by its commit, or else by its chart version or the start of its two digests.
func versionName(v *fleet.RunningVersion) string {
	switch {
	case v == nil:
		return "nothing"
	case v.Commit != "":
		return shortCommit(v.Commit)
	case v.ChartVersion != "":
		return "chart " + plainText(v.ChartVersion, 40)
	case v.DeploymentID == "":
		return "unknown"
	}
	content, options, _ := strings.Cut(safetext.ForTerminal(v.DeploymentID, 200), ":")
	return strings.TrimSuffix(fmt.Sprintf("ID %.8s:%.4s", content, options), ":")
}

func relative(at, now time.Time) string {
	if at.After(now) {
		return "in " + duration.HumanDuration(at.Sub(now))
	}
	return duration.HumanDuration(now.Sub(at)) + " ago"
}
