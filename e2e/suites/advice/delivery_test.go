package advice_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/node"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/source/git/gittest"
)

// deliveryScenario causes a wait or a failure of an application that runs v1 on both clusters.
type deliveryScenario struct {
	name  string
	cause func(*application)
	// named is a pattern for the cause, which `fleet bundle explain` must print. ofGitRepo selects `fleet gitrepo explain` instead.
	named     string
	ofGitRepo bool
	// found is a pattern for the output of the advised commands that change nothing.
	found string
	// repair ends a cause that lies outside Fleet. It runs after the cause has been named.
	repair func(*application)
	// ends is the version that both clusters run in the end.
	ends string
	// verify checks what else must have survived.
	verify func(*application)
	// isHarmful is set if v2 must not reach production.
	isHarmful bool

	// A user who isInAHurry does not wait if there is an alternative. One who knowsBetter follows only the conditional advice.
	isInAHurry, knowsBetter bool
	// heading is the paragraph with the advice. The default is Next.
	heading string
}

const (
	unpullable = node.Unpullable
	// heldJob runs until its Pods lose their annotation.
	heldJob = "apiVersion: batch/v1\nkind: Job\nmetadata: {name: migrate}\nspec: {template: {metadata: {annotations: {" + node.Hold + ": busy}},\n" +
		"  spec: {restartPolicy: Never, containers: [{name: migrate, image: migrate}]}}}"
	clusterRole = "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: reader}"
	autoscaler  = "apiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\nmetadata: {name: web}\n" +
		"spec: {maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}"
)

// scenariosOfOneBundle affect no other application, so they run concurrently. The longest is first.
var scenariosOfOneBundle = []deliveryScenario{
	{
		name: "leak", named: `Cause: .*container web.*OOMKilled.*Push a fix`, ends: "fixed", isInAHurry: true, isHarmful: true,
		cause: func(a *application) { a.startSoak("24h"); a.exitOnCanary(3, 137, "OOMKilled") },
	},
	{
		name: "gated", named: "needs approval", ends: "v2",
		cause: func(a *application) { a.push("v2", inStages("", "", "requireApproval: true")) },
	},
	{
		name: "short-soak", named: "[Ss]oak", ends: "v2",
		cause: func(a *application) { a.startSoak("20s") },
	},
	{
		name: "long-soak", named: "[Ss]oak", ends: "v2", isInAHurry: true,
		cause: func(a *application) { a.startSoak("24h") },
	},
	{
		name: "one-kill", named: `Cause: .*container web.*OOMKilled`, ends: "v2", isInAHurry: true,
		cause: func(a *application) { a.startSoak("40s"); a.exitOnCanary(1, 137, "OOMKilled") },
	},
	{
		name: "worker-exits", named: `Cause: .*container web.*code 0`, ends: "v2", knowsBetter: true,
		cause: func(a *application) { a.startSoak("24h"); a.exitOnCanary(1, 0, "Completed") },
	},
	{
		name: "missing-test", named: "Cause: .*waits for its tests.*no Pod or Job", ends: "v2", knowsBetter: true,
		cause: func(a *application) { a.push("v2", inStages("onFailure: Rollback", "tests: {hooks: true}", "")) },
	},
	{
		name: "empty-partition", named: "has no clusters", ends: "v2",
		cause: func(a *application) {
			a.placeholders["NAME"] = canary
			a.push("v2", "rolloutStrategy: {partitions: [{name: first, clusterSelector: {matchLabels: {ring: first}}, soak: 1s}, {name: second, clusterSelector: {}}]}")
		},
	},
	{
		name: "paused-bundle", named: "Cause: .*paused", ends: "v2",
		cause: func(a *application) { a.fleet("bundle pause %s", a.name); a.push("v2", ""); a.awaitLastPush() },
	},
	{
		name: "paused-gitrepo", named: "Cause: .*paused", ends: "v2",
		cause: func(a *application) { a.fleet("gitrepo pause %s", a.name); a.push("v2", ""); a.awaitLastPush() },
	},
	{
		name: "paused-in-git", named: "Cause: .*paused", ends: "v2",
		cause: func(a *application) { a.push("v2", "paused: true") },
	},
	{
		name: "paused-helmop", named: "Cause: .*paused", ends: "v2",
		cause: func(a *application) {
			a.replaceWithHelmOp()
			a.fleet("helmop pause %s", a.name)
			a.patch(stage.HelmOps, `{"spec": {"helm": {"values": {"image": "v2"}}}}`)
		},
	},
	{
		name: "bad-image", named: "Cause: .*" + unpullable, ends: "fixed",
		cause: func(a *application) { a.push(unpullable, "") },
	},
	{
		name: "listed-partitions", named: unpullable + ".*later partitions wait", ends: "fixed",
		cause: func(a *application) { a.push(unpullable, inStages("", "", "")) },
	},
	{
		name: "endless-job", named: "Job NAME/migrate is still running.*not meant to end", ends: "v2", knowsBetter: true,
		cause: func(a *application) { a.push("v2", inStages("", "", ""), heldJob) },
	},
	{
		name: "migration", named: "Cause: .*whose Job schema/migrate is still running", found: "schema", ends: "v2",
		cause: func(a *application) {
			stage.Push(a.t, a.repo, gittest.Files{"schema/fleet.yaml": "name: schema\ndefaultNamespace: schema", "schema/job.yaml": heldJob})
			a.push("v2", "dependsOn: [{name: schema}]")
		},
		repair: func(a *application) {
			for _, cluster := range []string{canary, production} {
				stage.AwaitObject(a.t, a.clusters[cluster], batchv1.SchemeGroupVersion.WithResource("jobs"), "schema", "migrate", "has a Pod",
					func(job *batchv1.Job) bool { return job.Status.Active > 0 })
				assert.Equal(a.t, "v1", a.versionOn(a.t.Context(), cluster))
				a.annotatePods(cluster, "schema", node.Hold, "")
			}
		},
	},
	{
		name: "bad-manifest", named: "Cause: .*NoSuchKind", ends: "fixed",
		cause: func(a *application) { a.push("v2", "", "apiVersion: v1\nkind: NoSuchKind\nmetadata: {name: web}") },
	},
	{
		name: "failed-rollout", named: "RolloutFailed.*" + unpullable, ends: "fixed",
		cause: func(a *application) { a.push(unpullable, inStages("progressDeadline: 20s", "", "")) },
	},
	{
		name: "automatic-rollback", named: "(?i)rolled ?back.*" + unpullable, ends: "fixed",
		cause: func(a *application) {
			a.push(unpullable, inStages("progressDeadline: 20s, onFailure: Rollback", "", ""))
		},
	},
	{
		name: "no-metrics-server", named: "Cause: .*metrics server", ends: "fixed",
		cause: func(a *application) {
			a.push("v2", inStages("progressDeadline: 30s, onFailure: Rollback", "soak: 30s", ""), autoscaler)
		},
	},
	{
		name: "needless-rollback", named: "RolledBack", ends: "v2", heading: "Rollout waiting",
		cause: (*application).rollBackV2,
	},
	{
		name: "refused-rollback", named: "RollbackRefused", found: "REVISION", ends: "v2",
		cause: func(a *application) { a.rollBackV2(); a.deleteRevision(1) },
	},
	{
		name: "drift", named: "Cause: .*modified outside Fleet", found: "Deployment.*web", ends: "v1",
		cause: func(a *application) { a.setImage(canary, "edited") },
	},
	{
		name: "manual-helm-operation", named: "changed outside Fleet.*Next: .*force a sync", ends: "v2", heading: "Cause",
		cause: func(a *application) {
			a.push("v2", "")
			a.awaitGood(2)
			a.mustRun(a.t, stage.BuildHelm(a.t)+" rollback "+a.name+" 1 -n "+a.name) // the hub is also production
		},
	},
	{
		name: "missing-dependency", named: "Cause: .*depends on no-such-bundle", ends: "fixed",
		cause: func(a *application) { a.push("v2", "dependsOn: [{name: no-such-bundle}]") },
	},
	{
		name: "unready-dependency", named: "Cause: .*database", found: "database", ends: "v2",
		cause: func(a *application) {
			a.pushDatabase(unpullable)
			a.awaitLastPush()
			a.push("v2", "dependsOn: [{name: database}]")
		},
		repair: func(a *application) { a.pushDatabase("v1") },
	},
	{
		name: "no-targets", named: "NoTargets", found: canary + ".*no target", ends: "fixed",
		cause: func(a *application) {
			a.push("v2", "overrideTargets: [{clusterName: typo}]\nrolloutStrategy: {maxRemoved: 100%}")
		},
		repair: func(a *application) { a.push("fixed", "") },
	},
	{
		name: "target-namespace", named: "Cause: .*cluster scoped.*targetNamespace", ends: "fixed",
		cause: func(a *application) {
			a.patch(stage.GitRepos, `{"spec": {"targetNamespace": "target-namespace"}}`)
			a.push("v2", "", clusterRole)
		},
	},
	{
		name: "bad-fleet-yaml", ofGitRepo: true, named: "fleet.yaml.*line", ends: "fixed",
		cause:  func(a *application) { a.push("v2", "helm: [") },
		repair: func(a *application) { a.push("fixed", "") },
	},
	{
		name: "rate-limit", ofGitRepo: true, named: "429.*pollingInterval or use webhooks", ends: "v2",
		cause:  func(a *application) { a.refuse(http.MethodGet, http.StatusTooManyRequests); a.push("v2", "") },
		repair: func(a *application) { a.server.Use(nil) },
	},
	{
		name: "download-limit", ofGitRepo: true, named: "limit anonymous downloads", ends: "v2",
		cause:  func(a *application) { a.refuse(http.MethodPost, http.StatusUnauthorized); a.push("v2", "") },
		repair: func(a *application) { a.server.Use(nil) },
	},
}

// scenariosOfTheHub affect all applications, so they run one after another.
var scenariosOfTheHub = []deliveryScenario{
	{
		name: "paused-canary", named: `Cause: .*canary.*paused`, ends: "v2", isInAHurry: true,
		cause: func(a *application) { a.startSoak("24h"); a.fleet("cluster pause %s", canary) },
	},
	{
		name: "paused-cluster", named: `Cause: .*paused`, ends: "v2",
		cause: func(a *application) { a.fleet("cluster pause %s", production); a.push("v2", ""); a.awaitLastPush() },
	},
	{
		name: "paused-workspace", named: `Cause: .*paused`, ends: "v2",
		cause: func(a *application) { a.fleet("pause"); a.push("v2", ""); a.awaitLastPush() },
	},
	{
		name: "closed-schedule", named: `Schedule NAME opens at 2`, ends: "v2",
		cause: func(a *application) {
			a.scheduleCanary(time.Now().Add(25 * time.Second))
			a.push("v2", inStages("", "soak: 1s", ""))
		},
	},
	{
		name: "unanswered-check", named: `check.*fleet cluster explain \S*canary`, found: "Cluster \\S*canary", ends: "v2",
		cause:  func(a *application) { a.startSoak("10s"); a.switchCanaryOff() },
		repair: (*application).switchCanaryOn,
	},
	{
		name: "offline-canary", named: `Cause: .*canary.*offline`, found: "[Oo]ffline", ends: "v2",
		cause:  func(a *application) { a.switchCanaryOff(); a.push("v2", inStages("", "soak: 1s", "")) },
		repair: (*application).switchCanaryOn,
	},
	{
		name: "controller-down", named: "Wait for the hub", found: "fleet-controller Down", ends: "v2",
		cause:  func(a *application) { a.StopController(a.t); a.push("v2", "") },
		repair: func(a *application) { a.RunController(a.t) },
	},
	{
		name: "forbidden-pods", named: `Cause: .*canary.*list and watch on pods in namespace NAME`, ends: "v2",
		cause: func(a *application) { a.setCanaryAgentRules(rulesWithoutPods); a.startSoak("5s") },
	},
	{ // last, because the hub stays paused
		name: "restore-pause", named: "Cause: .*restore", ends: "v2",
		cause: func(a *application) { a.fleet("pause --restore"); a.push("v2", ""); a.awaitLastPush() },
	},
}

// concurrentScenarios keeps the timers of a scenario from expiring while others use the processor.
const concurrentScenarios = 9

func TestRolloutFinishes(t *testing.T) {
	t.Parallel()
	h := startDeliveryHub(t)
	slots := make(chan struct{}, concurrentScenarios)
	var running sync.WaitGroup
	for _, s := range slices.Concat(scenariosOfOneBundle, scenariosOfARetainedSecret) {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(s.name, func(t *testing.T) { s.run(h.newApplication(t, s.name)) })
		})
	}
	running.Wait()
	for _, s := range slices.Concat(scenariosOfARecreatedBundle, scenariosOfTheHub) {
		t.Run(s.name, func(t *testing.T) { s.run(h.newApplication(t, s.name)) })
	}
}

func (s deliveryScenario) run(a *application) {
	a.placeholders["NAME"] = a.name
	s.cause(a)
	kind := "bundle"
	if s.ofGitRepo {
		kind = "gitrepo"
	}
	output := a.awaitCause(kind, s.named)
	assert.Regexp(a.t, s.found, a.inspect(output))
	if s.repair != nil {
		s.repair(a)
	}
	a.followUntilDeployed(output, s)
	if s.verify != nil {
		s.verify(a)
	}
}

func (a *application) awaitLastPush() {
	a.t.Helper()
	a.awaitBundle("has the last commit", func(*fleet.Bundle) bool { return a.hasSyncedLastPush(a.t.Context()) })
}

func (a *application) rollBackV2() {
	a.push("v2", "")
	a.awaitGood(2)
	a.fleet("bundle rollback %s --yes", a.name)
	a.awaitVersion("v1")
}

func (a *application) deleteRevision(number int64) {
	resource := fleet.SchemeGroupVersion.WithResource(fleet.BundleRevisionResourceName)
	revisions := stage.MustList[fleet.BundleRevision](a.t, a.Hub, resource, stage.Workspace)
	for _, r := range revisions {
		if r.Spec.Bundle == a.name && r.Spec.Revision == number {
			a.remove(a.t, resource, r.Name)
		}
	}
}

// pushDatabase commits a second Bundle.
func (a *application) pushDatabase(image string) {
	a.commit = stage.Push(a.t, a.repo, gittest.Files{"database/fleet.yaml": "name: database\ndefaultNamespace: database", "database/web.yaml": webDeployment(image)})
}

// refuse makes the Git host answer all requests of one method with a status.
func (a *application) refuse(method string, status int) {
	a.server.Use(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == method {
			w.WriteHeader(status)
		}
		return r.Method != method
	})
}

// replaceWithHelmOp gives the application another name, under which a HelmOp deploys v1.
func (a *application) replaceWithHelmOp() {
	a.name += "-chart"
	archives := a.t.TempDir()
	require.NoError(a.t, os.MkdirAll(filepath.Join(a.dir, "web", "templates"), 0o700))
	a.writeFile(a.t, "web/Chart.yaml", "apiVersion: v2\nname: web\nversion: 1.0.0\n")
	a.writeFile(a.t, "web/templates/web.yaml", webDeployment("{{ .Values.image }}"))
	a.mustRun(a.t, stage.BuildHelm(a.t)+" package web --destination "+archives)
	server := httptest.NewServer(http.FileServer(http.Dir(archives)))
	a.t.Cleanup(server.Close)

	op := fleet.NewHelmOp(stage.Workspace, a.name, fleet.HelmOp{})
	op.Spec.DefaultNamespace = a.name
	op.Spec.Targets = []fleet.BundleTarget{{ClusterSelector: &metav1.LabelSelector{}}}
	op.Spec.Helm = &fleet.HelmOptions{Chart: server.URL + "/web-1.0.0.tgz", Values: &fleet.GenericMap{Data: map[string]any{"image": "v1"}}}
	require.NoError(a.t, stage.Create(a.t.Context(), a.Hub, stage.HelmOps, "HelmOp", stage.Workspace, op))
	a.awaitGood(1)
}
