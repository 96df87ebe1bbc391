package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/kube/bubbletest"
)

// hubWithReadyBundle has the bundle app of GitRepo apps, ready on cluster one.
func hubWithReadyBundle(t *testing.T) *testHub {
	h := newDeliveryHub(t)
	h.hosts("one", inProd)
	h.put("GitRepo", &fleet.GitRepo{
		ObjectMeta: metav1.ObjectMeta{Namespace: "fleet-default", Name: "apps"},
		Status:     fleet.GitRepoStatus{ObservedGeneration: 1, Commit: "abcdef0123"},
	})
	h.delivered(aBundle(configMapYAML, func(b *fleet.Bundle) {
		b.Labels = map[string]string{fleet.RepoLabel: "apps", fleet.CommitLabel: "0000000"}
		b.Status.Summary = fleet.BundleSummary{Ready: 1, DesiredReady: 1}
		b.Status.Conditions = append(b.Status.Conditions, conditionNow("Ready", corev1.ConditionTrue, "", ""))
	}))
	return h
}

func editApp(change func(*fleet.Bundle)) func(*testHub) {
	return func(h *testHub) {
		b := stored[fleet.Bundle](h, "Bundle", "fleet-default", "app")
		change(b)
		h.put("Bundle", b)
	}
}

func editRepo(change func(*fleet.GitRepo)) func(*testHub) {
	return func(h *testHub) {
		repo := stored[fleet.GitRepo](h, "GitRepo", "fleet-default", "apps")
		change(repo)
		h.put("GitRepo", repo)
	}
}

func TestBundleWaitRejectsStaleReadyStatus(t *testing.T) {
	for reason, change := range map[string]func(*testHub){
		"has not reconciled the latest change": editApp(func(b *fleet.Bundle) { b.Generation++ }),
		"fleet-default/one is WaitApplied":     editApp(func(b *fleet.Bundle) { b.Spec.Resources[0].Content += "# new" }),
		"runs an earlier version":              editApp(func(b *fleet.Bundle) { b.Spec.Paused, b.Spec.Resources[0].Content = true, "# new" }),
		"is being deleted":                     editApp(func(b *fleet.Bundle) { b.DeletionTimestamp = new(metav1.Now()) }),
		"targets no cluster":                   editApp(func(b *fleet.Bundle) { b.Status.Summary = fleet.BundleSummary{} }),
		"condition Ready is not True":          editApp(func(b *fleet.Bundle) { b.Status.Conditions = nil }),
		"is not synced yet":                    editRepo(func(r *fleet.GitRepo) { r.Generation++ }),
		"at commit 1111111, not abcdef0":       editRepo(func(r *fleet.GitRepo) { r.Status.Commit = "1111111" }),
		"SyncFailed: bad fleet.yaml": editRepo(func(r *fleet.GitRepo) {
			r.Status.Conditions = append(r.Status.Conditions, conditionNow("Stalled", corev1.ConditionTrue, "", "bad fleet.yaml"))
		}),
		"fleet-controller is not running": (*testHub).stopController,
		"gitjob is not running":           func(h *testHub) { h.installController(names.DefaultSystemNamespace, "gitjob", "gitjob", "") },
		"fleet-default/two is Pending":    func(h *testHub) { h.hosts("two", inProd) },
		"change of the targeted clusters": func(h *testHub) { h.hosts("one", nil) },
		"does not exist":                  func(h *testHub) { h.Remove("Bundle", "fleet-default", "app") },
		"fleet-default/one is offline": func(h *testHub) {
			c := stored[fleet.Cluster](h, "Cluster", "fleet-default", "one")
			c.Status.Conditions = append(c.Status.Conditions, conditionNow("AgentConnected", corev1.ConditionFalse, "", ""))
			h.put("Cluster", c)
		},
	} {
		t.Run(reason, func(t *testing.T) {
			bubbletest.Run(t, func(t *testing.T) {
				change(hubWithReadyBundle(t))
				command := startCommand(t, "bundle wait app --commit abcdef0")
				command.await(reason)
				assert.Equal(t, 1, command.interrupt())
			})
		})
	}
}

func TestBundleWaitSucceedsOnceTheCommitIsSynced(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		h := hubWithReadyBundle(t)
		command := startCommand(t, "bundle wait -l fleet.cattle.io/repo-name=apps --commit 2222222")
		command.await("Waiting: ")
		editRepo(func(r *fleet.GitRepo) { r.Status.Commit = "2222222abc" })(h)
		assert.NotContains(t, command.await("Bundle fleet-default/app is ready on 1/1 clusters."), "Warning")
		assert.Zero(t, command.interrupt())
	})
}

func TestBundleWaitExitCodes(t *testing.T) {
	bubbletest.Run(t, func(t *testing.T) {
		deny := func(paths ...string) func(*testHub) {
			return func(h *testHub) { h.identify("jane", forbids(paths...)) }
		}
		for _, test := range []struct {
			setup      func(*testHub)
			args, want string
			code       int
		}{
			{deny(), "-l no=match --timeout 100ms", "timed out after 100ms", 1},
			{deny("/bundles"), "app", "you may not /bundles", 1},
			{deny("/gitrepos"), "app --commit abcdef0", "you may not /gitrepos", 1},
			{deny("/leases", "/clusters", "/gitrepos"), "app", "not checked: no permission to list clusters", 0},
			{func(h *testHub) { h.hosts("uncounted", inProd); deny("/bundledeployments")(h) }, "app", "not checked: the BundleDeployments", 0},
			{editApp(func(b *fleet.Bundle) { b.Labels = nil }), "app --commit abcdef0", "does not come from a GitRepo", 1},
			{editApp(func(b *fleet.Bundle) { b.Spec.Targets, b.Status.Summary = nil, fleet.BundleSummary{} }), "app --allow-no-targets", "ready on 0/0", 0},
		} {
			test.setup(hubWithReadyBundle(t))
			code, out, errOut := typed(strings.Fields("bundle wait --timeout 20s " + test.args)...)
			assert.Equal(t, test.code, code, errOut)
			assert.Contains(t, out+errOut, test.want)
		}
	})
}

func TestATimeoutMentionsUnreadableLeasesIfAControllerMayBeDown(t *testing.T) {
	waitsForAgent := editApp(func(b *fleet.Bundle) {
		b.Status.Conditions[0] = conditionNow("Ready", corev1.ConditionFalse, "", "WaitApplied(1)")
		b.Status.Summary = fleet.BundleSummary{DesiredReady: 1, WaitApplied: 1, NonReadyResources: []fleet.NonReadyResource{
			{Name: "fleet-default/one", State: fleet.WaitApplied, Reason: "Agent"},
		}}
	})
	for name, change := range map[string]func(*testHub){
		"not reconciled": editApp(func(b *fleet.Bundle) { b.Generation++ }),
		"not synced":     editRepo(func(r *fleet.GitRepo) { r.Generation++ }),
		"not applied":    waitsForAgent,
	} {
		t.Run(name, func(t *testing.T) {
			bubbletest.Run(t, func(t *testing.T) {
				h := hubWithReadyBundle(t)
				change(h)
				assert.NotContains(t, commandOutput(t, 1, "bundle wait app --timeout 3s"), "permission")
				h.actAsApprover()
				for _, flag := range []string{"", "--skip-offline"} {
					out := commandOutput(t, 1, "bundle wait app --timeout 3s "+flag)
					assert.Equal(t, 1, strings.Count(out, "controllers are running is unknown: no permission to list leases"), out)
				}
			})
		})
	}
}

func TestWaitDoesNotBlameAClusterBehindAGate(t *testing.T) {
	runWithHub(t, map[string]func(*testing.T, *rolloutHub){
		"the canary has not applied the version": func(t *testing.T, r *rolloutHub) {
			r.join("branch") // it sorts before the canary
			r.settle()
			r.agents["canary"].isStopped = true
			r.push(2, withStages)
			r.serve().asBothRoles(func() {
				for _, line := range []string{"gitrepo wait apps --timeout 3s", "gitrepo wait apps --timeout 3s --skip-offline", "bundle wait app --timeout 3s", "status"} {
					_, out, failure := typed(strings.Fields(line)...)
					assert.Contains(t, out+failure, `partition "first": 0 of 1 clusters are ready on the new version`, line)
					assert.NotRegexp(t, "branch|edge", out+failure, line)
				}
			})
		},
	})
}
