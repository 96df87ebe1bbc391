package advice_test

// This file has the user who follows the advice for a bundle.

import (
	"cmp"
	"context"
	"errors"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// maxDeliveryRemedies limits the pieces of advice that change something.
const maxDeliveryRemedies = 3

const usageError = 2

const validateCommand = "fleet validate"

// manualSteps are the remedies that are no commands, each with the words that must ask for it.
var manualSteps = []struct {
	words string
	do    func(*application)
}{
	{"Push a fix", func(a *application) { a.push("fixed", a.options) }},
	{"remove the autoscaler", func(a *application) { a.push("fixed", a.options) }},
	{"remove `paused: true`", func(a *application) { a.push("v2", strings.ReplaceAll(a.options, "paused: true", "")) }},
	{"Revert the change on the cluster", func(a *application) { a.setImage(canary, "v1") }},
	{"set helm.force", (*application).setHelmForce},
	{"correct dependsOn", func(a *application) { a.push("fixed", "") }},
	{"Fix what keeps the agent", func(a *application) { a.setCanaryAgentRules(allRules) }},
}

// advisedHealthCheck matches a line for fleet.yaml.
var advisedHealthCheck = regexp.MustCompile(`healthCheckExprs: \[.*\]`)

var (
	// readOnlyCommand matches the commands that change nothing.
	readOnlyCommand = regexp.MustCompile(`^fleet (status|\w+ (explain|list|history|resources))\b|fleet target `)
	// conditionalSentence matches advice that applies only if the user knows more than the hub.
	conditionalSentence = regexp.MustCompile(`^(Only if|Once) `)
	sentenceEnd         = regexp.MustCompile(`\. +([A-Z]|` + "`)")
)

func isWait(command string) bool { return strings.HasPrefix(command, "fleet bundle wait ") }

func sentencesOf(text string) []string {
	return strings.Split(sentenceEnd.ReplaceAllString(text, ".\n$1"), "\n")
}

// explain returns the output without logging it, because it is polled.
func (a *application) explain(ctx context.Context, kind string) string {
	out, _ := a.command(ctx, "fleet "+kind+" explain "+a.name).CombinedOutput() // an error is part of the output
	return string(out)
}

// oneLine also replaces the application's name, which describes the scenario and would satisfy its patterns.
func (a *application) oneLine(output string) string {
	return strings.ReplaceAll(strings.Join(strings.Fields(output), " "), a.name, "NAME")
}

// awaitCause returns the explanation once it names a cause.
func (a *application) awaitCause(kind, cause string) (output string) {
	a.t.Helper()
	pattern := regexp.MustCompile(cause)
	require.NoError(a.t, stage.AwaitEvery(stage.Context(a.t), 2*time.Second, "explain to name "+cause, func(ctx context.Context) (bool, string, error) {
		output = a.explain(ctx, kind)
		if strings.Contains(paragraph(output, "Cause: "), "has not reconciled") {
			// The tables may already name the cause, but the advice is still to wait for the hub.
			output, _, _ = strings.Cut(output, "\nCLUSTER ")
		}
		return pattern.MatchString(a.oneLine(output)), output, ctx.Err()
	}))
	a.t.Logf("$ fleet %s explain\n%s", kind, output)
	return output
}

// inspect runs the commands of a text that change nothing, and returns their output.
func (a *application) inspect(text string) (output string) {
	a.t.Helper()
	for _, command := range slices.Compact(slices.Sorted(slices.Values(commandsIn(text)))) {
		if !readOnlyCommand.MatchString(command) {
			continue
		}
		out, err := a.run(a.t, a.fill(a.t, command))
		if exit, ok := errors.AsType[*exec.ExitError](err); ok { // other codes report what it has found
			assert.NotEqual(a.t, usageError, exit.ExitCode(), "the advised command %q is incomplete", command)
		}
		output += out
	}
	return a.oneLine(output)
}

// follow carries out one piece of advice, and reports whether that has changed anything. Commands go before manual steps.
func (a *application) follow(advice string, s deliveryScenario) (hasChanged bool) {
	a.t.Helper()
	a.t.Log("following:", advice)
	for _, sentence := range sentencesOf(advice) {
		mayWait := strings.HasPrefix(sentence, "Wait") && !s.isInAHurry
		if mayWait || conditionalSentence.MatchString(sentence) != s.knowsBetter {
			continue
		}
		if line := advisedHealthCheck.FindString(sentence); line != "" {
			a.push("v2", a.options+"\n"+line, heldJob)
			hasChanged = true
		}
		for _, command := range commandsIn(sentence) {
			if command == validateCommand {
				a.mustRun(a.t, "cd "+a.repo.Dir+" && "+command) // the working copy has the repair
			} else if !readOnlyCommand.MatchString(command) && !isWait(command) {
				a.runRemedy(a.fill(a.t, command))
				hasChanged = true
			}
		}
	}
	for _, step := range manualSteps {
		if strings.Contains(advice, step.words) && !s.knowsBetter {
			step.do(a)
			return true
		}
	}
	return hasChanged
}

// runRemedy confirms a command that asks for that.
func (a *application) runRemedy(command string) {
	a.t.Helper()
	out, err := a.run(a.t, command)
	if err != nil && strings.Contains(out, "--yes") {
		_, err = a.run(a.t, command+" --yes")
	}
	require.NoError(a.t, err, command)
	if strings.Contains(command, " rollback ") && !strings.Contains(command, "--undo") {
		a.awaitVersion("v1")
	}
}

// followUntilDeployed follows each new piece of advice, until both clusters run the scenario's version.
func (a *application) followUntilDeployed(output string, s deliveryScenario) {
	a.t.Helper()
	var followed []string
	remedies := 0
	require.NoError(a.t, stage.AwaitEvery(stage.Context(a.t), 2*time.Second, s.ends+" on both clusters", func(ctx context.Context) (bool, string, error) {
		if s.isHarmful {
			require.NotEqual(a.t, "v2", a.versionOn(ctx, production), "the advice has released a failing version")
		}
		if len(followed) > 0 {
			if a.runsEverywhere(ctx, s.ends) {
				return true, "", nil
			}
			// A user waits for a commit to arrive, although the advice for the previous one may still change.
			if !a.hasSyncedLastPush(ctx) {
				return false, "the hub has not reconciled commit " + a.commit, ctx.Err()
			}
			output = a.explain(ctx, "bundle")
		}
		advice := paragraph(output, cmp.Or(s.heading, "Next")+": ")
		if !slices.Contains(followed, advice) {
			followed = append(followed, advice)
			if a.follow(advice, s) {
				remedies++
			}
			require.LessOrEqual(a.t, remedies, maxDeliveryRemedies)
		}
		return false, output, ctx.Err()
	}))
	advised := commandsIn(strings.Join(followed, " "))
	if i := slices.IndexFunc(advised, isWait); i >= 0 {
		a.mustRun(a.t, advised[i])
	}
}

func (a *application) hasSyncedLastPush(ctx context.Context) bool {
	bundle, _ := stage.Get[fleet.Bundle](ctx, a.Hub, stage.Bundles, stage.Workspace, a.name) // the caller tries again
	return bundle != nil && bundle.Status.ObservedGeneration == bundle.Generation && slices.Contains([]string{"", a.commit}, bundle.Labels[fleet.CommitLabel])
}
