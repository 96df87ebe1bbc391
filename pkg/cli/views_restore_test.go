package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/registration"
)

// restoreWithoutDeployments loses the BundleDeployments of some clusters, as rancher-backup does. Their agents do not report.
func (r *rolloutHub) restoreWithoutDeployments(clusters ...string) {
	for _, name := range clusters {
		r.deployments.Remove(names.ClusterNamespace(testWorkspace, name), "app")
	}
	time.Sleep(10 * time.Minute) // until the controller no longer relies on its own last write
	r.pauseForRestore()
	r.settle()
	r.settle()
}

// moveWithLeftover has app fail on a cluster that still runs the release of its previous workspace.
func (r *rolloutHub) moveWithLeftover(cluster string) {
	r.editCluster(cluster, func(c *fleet.Cluster) {
		c.Status.Agent.Leftovers = &fleet.AgentLeftovers{Count: 1, Releases: []fleet.LeftoverRelease{
			{ID: "id", Namespace: "shop", Name: "old-app", Bundle: "old-app", Sealed: true, Reason: fleet.LeftoverReasonUnknownToHub},
		}}
	})
	r.agents[cluster].failing = "app"
	r.push(2, "")
}

// awaitTakeover gives a manager-initiated cluster the conditions that it has on a restored hub, of which one is False.
func (r *rolloutHub) awaitTakeover(cluster, falseCondition string) {
	r.editCluster(cluster, func(c *fleet.Cluster) {
		c.Spec.KubeConfigSecret = "kubeconfig"
		conditions.SetCondition(&c.Status.Conditions, falseCondition, corev1.ConditionFalse, "AccountReplaced", "the agent's ServiceAccount was deleted", time.Now())
		conditions.SetCondition(&c.Status.Conditions, fleet.ClusterConditionImported, corev1.ConditionFalse, registration.ReasonWaitingForTakeover,
			"waiting for a takeover: this hub was restored from a backup", time.Now())
	})
}

func TestARestoredHubWaitsForItsClustersToReport(t *testing.T) {
	const wait = "waiting for the cluster to report"
	runWithHub(t, map[string]func(*testing.T, *rolloutHub){
		"no view advises a confirmation": func(t *testing.T, r *rolloutHub) {
			r.restoreWithoutDeployments("canary", "edge")
			h := r.serve()
			assert.Regexp(t, "edge unknown commit 11111111, revision 1 fleet-default/app: "+wait+".* when the clusters have reported", commandOutput(t, 0, "bundle confirm -A"))
			h.asBothRoles(func() {
				page := visibleText(h.openDashboard()(appPage))
				assert.NotContains(t, page, "Nothing")
				for _, text := range []string{commandOutput(t, 0, "status"), commandOutput(t, 0, "bundle explain app"), page} {
					assert.Contains(t, text, wait)
					assert.NotRegexp(t, "another version|confirm fleet-default/app", text)
				}
				assert.Contains(t, answerOfExplain(t), "Next: Wait for cluster fleet-default/canary to report")
			})
		},
		"a confirmation says that the cluster has not reported": func(t *testing.T, r *rolloutHub) {
			r.restoreWithoutDeployments("edge")
			h := r.serve()
			assert.Contains(t, commandOutput(t, 0, "bundle confirm app"), "edge: confirmed, but the cluster has not reported yet")
			h.actAsApprover()
			assert.Contains(t, commandOutput(t, 0, "bundle confirm app --dry-run"), "but cluster fleet-default/edge has not reported yet")
		},
		"a cluster that reports another version needs a confirmation": func(t *testing.T, r *rolloutHub) {
			r.restoreWithoutDeployments("canary", "edge")
			bd := r.appOn("edge")
			bd.Status.Running = &fleet.RunningVersion{DeploymentID: "s-newer:options"}
			r.deployments.Add(bd)
			r.settle()
			r.asBothRoles(func() {
				assert.Contains(t, answerOfExplain(t), "Next: Check what the clusters run, because a confirmation can downgrade them, and then run `fleet bundle confirm fleet-default/app --revision 1`")
				assert.Contains(t, commandOutput(t, 0, "status"), "wants another version")
			})
		},
	})
}

func TestViewsShowTheWaitForATakeover(t *testing.T) {
	cases := map[string]func(*testing.T, *rolloutHub){}
	for condition, apiState := range map[string]string{
		fleet.ClusterConditionCredentialValid: "CredentialInvalid", fleet.ClusterConditionAgentConnected: "Silent", fleet.ClusterConditionRegistered: "Blocked",
	} {
		cases[apiState] = func(t *testing.T, r *rolloutHub) {
			r.awaitTakeover("edge", condition)
			h := r.serve()
			for _, line := range []string{"status", "cluster list -A", "cluster explain edge"} {
				_, out, _ := typed(strings.Fields(line)...)
				assert.Regexp(t, `edge:? WaitingForTakeover[^:]*(Labels: \S+ Reason: )?waiting for a takeover`, oneLine(out), line)
			}
			for _, path := range []string{"/", "/clusters", "/clusters/" + testWorkspace + "/edge"} {
				assert.Contains(t, visibleText(h.openDashboard()(path)), "WaitingForTakeover", path)
			}
			assert.Contains(t, h.stepsOn("/"), "If this hub is a drill, do nothing. If the old hub no longer manages the cluster, run `fleet cluster takeover fleet-default/edge`.")
			assert.Contains(t, commandOutput(t, 0, "cluster list -o json"), `"state": "`+apiState+`"`)
		}
	}
	runWithHub(t, cases)
}

func TestPrunePreviewNamesTheBundlesThatGetObjects(t *testing.T) {
	runWithHub(t, map[string]func(*testing.T, *rolloutHub){
		"a bundle waits": func(t *testing.T, r *rolloutHub) {
			r.moveWithLeftover("edge")
			r.asBothRoles(func() {
				assert.Contains(t, commandOutput(t, 0, "cluster prune edge --dry-run"),
					"old-app true uninstall, except what a waiting bundle gets Waiting bundles: app. Each gets the objects that it declares")
			})
		},
		"all bundles are deployed": func(t *testing.T, r *rolloutHub) {
			r.moveWithLeftover("edge")
			r.agents["edge"].failing, r.agents["edge"].crashing = "", "app"
			r.settle()
			r.serve()
			assert.Regexp(t, "old-app true uninstall$", commandOutput(t, 0, "cluster prune edge --dry-run"))
		},
	})
}
