package cli

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/capability"
	"github.com/rancher/fleet/pkg/bundle/decision"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/common/conditions"
)

const testedCanary = "rolloutStrategy: {onFailure: Rollback, partitions: [{name: first, clusterName: canary, tests: {hooks: true}}, {name: rest, clusterName: edge}]}"

var confirmCommand = regexp.MustCompile("`fleet (bundle confirm [^`]*--revision [^`]*)`")

// backUp returns a function that restores the present objects on a new hub, without their status. The agents then report what they run.
func (r *rolloutHub) backUp() (restore func() *rolloutHub) {
	bundle, revisions, deployments := r.app(), r.revisions.all(), r.deployments.all()
	for i, rev := range revisions {
		revisions[i] = rev.DeepCopy()
		revisions[i].Spec.Outcome = revision.Outcome(rev, bundle.Status.History) // the hub stores it a little later
	}
	contents, _ := r.contents.Cache().List(labels.Everything())
	return func() *rolloutHub {
		next := newRolloutHub(r.t, false)
		next.join("canary", "edge")
		next.agents = r.agents
		next.clusters.Add(r.clusters.all()...)
		next.contents.Add(contents...)
		next.revisions.Add(revisions...)
		bundle.Status = fleet.BundleStatus{}
		next.bundles.Add(bundle)
		for _, saved := range deployments {
			bd, live := saved.DeepCopy(), r.deployments.Live(saved.Namespace, saved.Name)
			if bd.Status = live.Status; decision.Of(live) != decision.Of(bd) {
				bd.Status.LostDecision = decision.Of(live).String()
				conditions.SetCondition(&bd.Status.Conditions, fleet.BundleDeploymentConditionDeployed, corev1.ConditionFalse, fleet.BundleDeploymentReasonHeldAfterRestore,
					"held after a restore", time.Now())
			}
			next.deployments.Add(bd)
		}
		return next
	}
}

// loseVersion2 returns a hub that was restored with version 1. Its clusters run version 2, and version 3 fails its test.
func (r *rolloutHub) loseVersion2() *rolloutHub {
	restore := r.backUp()
	r.editCluster("canary", func(c *fleet.Cluster) { c.Status.Agent.Capabilities = &[]string{capability.Checks, capability.Tests} })
	r.agents["canary"].tests = &fleet.TestReport{Result: fleet.TestPassed}
	r.push(2, testedCanary)
	r.settle()
	r.agents["canary"].tests = failedTests
	r.push(3, testedCanary)
	r.settle()
	require.Equal(r.t, "2 2", r.runningVersions())
	return restore()
}

func (r *rolloutHub) runningVersions() string {
	return r.appOn("canary").Status.Running.Commit[:1] + " " + r.appOn("edge").Status.Running.Commit[:1]
}

// runOnHub runs a command, and passes the annotations that it has written to the controller.
func (r *rolloutHub) runOnHub(command string) string {
	h := r.serve()
	h.identify("jane")
	out := commandOutput(r.t, 0, command)
	b := r.app()
	b.Annotations = stored[fleet.Bundle](h, "Bundle", testWorkspace, "app").Annotations
	r.bundles.Add(b)
	for _, bd := range r.deployments.all() {
		bd = bd.DeepCopy()
		bd.Annotations = stored[fleet.BundleDeployment](h, "BundleDeployment", bd.Namespace, bd.Name).Annotations
		r.deployments.Add(bd)
	}
	r.settle()
	r.settle()
	return out
}

func (r *rolloutHub) confirmAsAdvised() {
	r.serve()
	advised := confirmCommand.FindStringSubmatch(answerOfExplain(r.t))
	require.NotNil(r.t, advised)
	r.runOnHub(advised[1])
}

func (r *rolloutHub) eachScreen(check func(line, out string)) {
	r.serve().asBothRoles(func() {
		for _, line := range []string{"status", "bundle explain app", "gitrepo explain apps", "gitrepo wait apps --timeout 5s"} {
			_, out, failure := typed(strings.Fields(line)...)
			check(line, oneLine(out+failure))
		}
	})
}

func TestAVersionFailsAfterARestoreHasLostThePreviousOne(t *testing.T) {
	const downgrade = "which is probably a downgrade"
	runWithHub(t, map[string]func(*testing.T, *rolloutHub){
		"nothing is rolled back": func(t *testing.T, r *rolloutHub) {
			r = r.loseVersion2()
			r.push(3, testedCanary)
			r.eachScreen(func(line, out string) { assert.NotContains(t, out, downgrade, line) })

			r.confirmAsAdvised()

			require.Equal(t, "3 2", r.runningVersions())
			r.eachScreen(func(line, out string) {
				assert.Contains(t, out, "test smoke failed", line)
				assert.NotRegexp(t, "rolled back to|[sS]till rolled back|confirm fleet-default/app --revision", out, line)
			})
			r.serve()
			assert.Regexp(t, "not rolled back, because a restore has lost the version that cluster fleet-default/canary ran before.* Next: Push a fix.* "+
				`Only if a downgrade to revision 1 \(commit 11111111\) is safe, run .fleet bundle rollback fleet-default/app.`, answerOfExplain(t))

			r.agents["canary"].tests = &fleet.TestReport{Result: fleet.TestPassed}
			r.push(4, testedCanary)
			r.settle()
			r.confirmAsAdvised()
			assert.Equal(t, "4 4", r.runningVersions())
		},
		"a user chooses the downgrade": func(t *testing.T, r *rolloutHub) {
			r = r.loseVersion2()
			r.push(3, testedCanary)
			r.confirmAsAdvised()

			assert.Contains(t, r.runOnHub("bundle rollback fleet-default/app --yes"), "may be much older than the previous version on fleet-default/canary")

			require.Equal(t, "1 2", r.runningVersions())
			r.eachScreen(func(line, out string) { assert.Contains(t, out, downgrade, line) })
			r.confirmAsAdvised()
			assert.Equal(t, "1 1", r.runningVersions())
		},
		"another cluster still has its previous version": func(t *testing.T, r *rolloutHub) {
			r.agents["canary"].crashing = "app"
			r.push(2, "rolloutStrategy: {onFailure: Rollback, progressDeadline: 5m}")
			bd := r.appOn("canary")
			bd.Annotations[revision.PreviousAnnotation] = "-1"
			r.deployments.Add(bd)

			time.Sleep(6 * time.Minute)
			r.settle()

			require.Equal(t, "2 1", r.runningVersions())
			r.serve()
			answer := answerOfExplain(t)
			assert.Contains(t, answer, "CrashLoopBackOff on canary; only partly rolled back to 11111111; a restore has lost this cluster's previous version")
			assert.NotContains(t, answer, "on an earlier version")
		},
		"the source has not synced": func(t *testing.T, r *rolloutHub) {
			r = r.loseVersion2()
			r.settle()
			r.eachScreen(func(line, out string) { assert.Contains(t, out, downgrade, line) })
		},
	})
}
