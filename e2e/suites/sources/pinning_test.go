package sources_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

const needsApproval = "rolloutStrategy: {partitions: [{name: eu, clusterName: local, requireApproval: true}]}"

// realRegistry is the Distribution registry, to which Helm's own CLI pushes.
type realRegistry struct {
	host, helm, dir string
	process         *os.Process
}

func newRealRegistry(t *testing.T) *realRegistry {
	t.Helper()
	binary, err := exec.LookPath("docker-registry")
	if err != nil {
		t.Skip("docker-registry is not installed")
	}
	r := &realRegistry{helm: os.Getenv("FLEET_HELM4"), dir: t.TempDir()}
	if r.helm == "" {
		r.helm = stage.BuildHelm(t)
	}
	config := filepath.Join(r.dir, "registry.yaml")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil,
		"{version: 0.1, http: {addr: '127.0.0.1:0'}, storage: {delete: {enabled: true}, filesystem: {rootdirectory: %q}}}", r.dir+"/data"), 0o600))
	log, err := os.Create(filepath.Join(r.dir, "registry.log"))
	require.NoError(t, err)
	server := exec.CommandContext(t.Context(), binary, "serve", config)
	server.Stdout, server.Stderr = log, log
	require.NoError(t, server.Start())
	r.process = server.Process
	t.Cleanup(func() { _, _ = server.Wait(), log.Close() }) // the context has killed it
	stage.Eventually(t, "the registry listens", func(context.Context) (bool, string, error) {
		text, err := os.ReadFile(log.Name())
		if match := regexp.MustCompile(`listening on (127\.0\.0\.1:\d+)`).FindSubmatch(text); match != nil {
			r.host = string(match[1])
		}
		return r.host != "", string(text), err
	})
	return r
}

// push publishes the chart "shop", whose ConfigMap names its version and build. It returns the manifest's digest.
func (r *realRegistry) push(t *testing.T, project, version, build string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.MkdirAll(dir+"/shop/templates", 0o700))
	require.NoError(t, os.WriteFile(dir+"/shop/Chart.yaml", []byte("{apiVersion: v2, name: shop, version: "+version+"}"), 0o600))
	require.NoError(t, os.WriteFile(dir+"/shop/templates/cm.yaml", []byte(configMap(`"{{ .Release.Name }}"`, version+" "+build)), 0o600))
	var out []byte
	for _, args := range [][]string{{"package", "shop"}, {"push", "shop-" + version + ".tgz", "oci://" + r.host + "/" + project, "--plain-http"}} {
		helm := exec.CommandContext(t.Context(), r.helm, args...)
		helm.Dir, helm.Env = dir, []string{"HOME=" + r.dir}
		var err error
		out, err = helm.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	return regexp.MustCompile(`sha256:[0-9a-f]{64}`).FindString(string(out))
}

func (r *realRegistry) delete(t *testing.T, path string) {
	t.Helper()
	r.deletePath(t, "charts/shop/"+path)
}

func (r *realRegistry) deletePath(t *testing.T, path string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, "http://"+r.host+"/v2/"+path, nil)
	require.NoError(t, err)
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusAccepted, response.StatusCode)
}

// release follows one HelmOp with a registry of its own.
type release struct {
	*fixture
	*realRegistry
	t    *testing.T
	name string
}

func newRelease(t *testing.T, name string) release {
	t.Helper()
	r := release{realRegistry: newRealRegistry(t), fixture: sharedFixture(t), t: t, name: name}
	r.put(t, stage.Secrets, "Secret", name+"-auth", "stringData: {basicHTTP: 'true'}")
	return r
}

func (r release) apply(spec string) {
	r.t.Helper()
	r.putHelmOp(r.t, r.name, "%s", strings.ReplaceAll(spec, "REGISTRY", "oci://"+r.host))
}

func (r release) run(command string, flags ...string) string {
	r.t.Helper()
	args := append(append(strings.Fields(command), r.name, "-n", workspace, "--kubeconfig", r.Hub.Kubeconfig()), flags...)
	out, err := exec.CommandContext(r.t.Context(), r.Binary(), args...).CombinedOutput()
	require.NoError(r.t, err, "%s", out)
	return string(out)
}

// awaitGate returns the Bundle once a revision needs approval.
func (r release) awaitGate(revision int64) *fleet.Bundle {
	r.t.Helper()
	return stage.AwaitObject(r.t, r.Hub, stage.Bundles, workspace, r.name, fmt.Sprint("revision ", revision, " needs approval"), func(b *fleet.Bundle) bool {
		isCurrent := b.Status.ObservedGeneration == b.Generation && len(b.Status.History) > 0 && b.Status.History[0].Revision == revision
		return isCurrent && b.Status.Rollout != nil && b.Status.Rollout.Reason == fleet.BundleReasonWaitingForApproval
	})
}

func (r release) approve(want string) {
	r.t.Helper()
	r.run("bundle approve")
	stage.AwaitValue(r.t, r.Hub, "default", r.name, want)
}

func TestPinnedExactVersionDeploysTheApprovedBuild(t *testing.T) {
	t.Parallel()
	const spec = "helm: {repo: 'REGISTRY/charts/shop', version: 1.4.1}, pollingInterval: 1s, " + needsApproval
	r := newRelease(t, "pinned-exact")
	r.push(t, "charts", "1.4.1", "first")
	r.apply(spec)
	first := r.awaitGate(1).Spec.Helm.Digest
	r.push(t, "charts", "1.4.1", "second")
	r.approve("1.4.1 first")
	r.awaitCondition(t, r.name, "Ready", "")
	r.awaitCondition(t, r.name, "Pinned", "")
	assert.Contains(t, r.run("helmop explain"), first)

	r.apply(spec + ", forceSyncGeneration: 1")
	second := r.awaitGate(2).Spec.Helm.Digest
	r.push(t, "charts", "1.4.1", "third")
	r.delete(t, "blobs/"+second) // as the registry's garbage collection does
	r.run("bundle approve")
	const advice = `{"spec":{"forceSyncGeneration":2}}`
	stage.Eventually(t, "the advice to force a sync", func(context.Context) (bool, string, error) {
		out := r.run("bundle explain", "-o", "yaml")
		return strings.Contains(out, "forceSyncGeneration") && strings.Contains(strings.ReplaceAll(out, `\`, ""), advice), out, nil
	})
	stage.AwaitValue(t, r.Hub, "default", r.name, "1.4.1 first")
	r.apply(spec + ", forceSyncGeneration: 2")
	r.awaitGate(3)
	r.approve("1.4.1 third")
}

func TestPinnedRangeTakesNewBuildsAndNeverMovesDown(t *testing.T) {
	t.Parallel()
	const spec = "helm: {repo: 'REGISTRY/charts/shop', version: %q}, pollingInterval: 1s, " + needsApproval
	r := newRelease(t, "pinned-range")
	r.push(t, "charts", "1.4.0", "old")
	r.push(t, "charts", "1.4.1", "first")
	r.apply(fmt.Sprintf(spec, "1.x"))
	r.awaitGate(1)
	r.approve("1.4.1 first")
	r.run("helmop wait")
	manifest := r.push(t, "charts", "1.4.1", "second")
	r.awaitGate(2)
	r.approve("1.4.1 second")

	r.delete(t, "manifests/"+manifest)
	r.awaitEvent(t, r.name, "VersionMissing")
	op := stage.AwaitObject(t, r.Hub, stage.HelmOps, workspace, r.name, "a warning", func(op *fleet.HelmOp) bool { return stage.IsTrue(op.Status.Conditions, "Warning") })
	assert.Equal(t, "1.4.1", op.Status.Version)
	_, advised, _ := strings.Cut(stage.Condition(op.Status.Conditions, "Warning").Message, "spec.helm.version to ")
	r.apply(fmt.Sprintf(spec, strings.Trim(advised, `"`)))
	r.awaitGate(3)
	r.approve("1.4.0 old")
}

func TestPinnedTargetWithARangeOrAMirror(t *testing.T) {
	t.Parallel()
	const spec = "helm: {repo: 'REGISTRY/charts/shop', version: '*'}, pollingInterval: 1s, targets: [{name: site, clusterName: local, helm: %s}], " + needsApproval
	r := newRelease(t, "pinned-target")
	r.push(t, "charts", "1.4.0", "old")
	r.push(t, "charts", "1.5.0", "new")
	r.apply(fmt.Sprintf(spec, "{version: 1.4.x}"))
	r.awaitGate(1)
	r.approve("1.4.0 old")
	r.push(t, "charts", "1.4.1", "fix")
	r.awaitGate(2)
	stage.AwaitValue(t, r.Hub, "default", r.name, "1.4.0 old")
	assert.Contains(t, r.run("helmop explain"), "site: 1.4.1")

	r.push(t, "mirror", "1.5.0", "repackaged")
	r.apply(fmt.Sprintf(spec, "{repo: 'REGISTRY/mirror/shop'}"))
	r.awaitGate(3)
	r.approve("1.5.0 repackaged")
	r.awaitCondition(t, r.name, "Pinned", "NotPinned")
}

func TestPinnedAddressShowsItsVersion(t *testing.T) {
	t.Parallel()
	r := newRelease(t, "pinned-address")
	r.apply("helm: {repo: 'REGISTRY/charts/shop:1.0.0@" + r.push(t, "charts", "1.0.0", "only") + "'}")
	r.run("helmop wait", "--chart-version", "1.0.0")
	assert.Equal(t, "1.0.0", r.awaitCondition(t, r.name, "Ready", "").Status.Version)
	assert.Equal(t, "1.0.0", r.bundle(t, r.name).Status.History[0].ChartVersion)
	assert.Regexp(t, `Requested version: +1\.0\.0`, r.run("helmop explain"))
}

const inOnePartition = "rolloutStrategy: {partitions: [{name: eu, clusterName: local}]}"

// newServedRelease follows a HelmOp whose chart comes from a chartServer.
func newServedRelease(t *testing.T, name string) (release, *chartServer) {
	t.Helper()
	server := newChartServer(t, "1.0.0")
	r := release{realRegistry: &realRegistry{host: server.host}, fixture: sharedFixture(t), t: t, name: name}
	r.putCredentials(t, name, server, password)
	return r, server
}

// awaitAdvice waits until `fleet bundle explain` has a text, however it wraps its lines.
func (r release) awaitAdvice(text string) {
	r.t.Helper()
	stage.Eventually(r.t, "the advice "+text, func(context.Context) (bool, string, error) {
		out := strings.Join(strings.Fields(r.run("bundle explain")), " ")
		return strings.Contains(out, text), out, nil
	})
}

func TestPinnedBuildThatWasOverwrittenNeedsAForcedSyncAfterAnEdit(t *testing.T) {
	t.Parallel()
	const spec = "helm: {repo: %q, chart: app, version: 1.0.0, values: {edit: %d}}, forceSyncGeneration: %d, " + inOnePartition
	r, server := newServedRelease(t, "pinned-edit")
	r.apply(fmt.Sprintf(spec, server.URL, 1, 0))
	stage.AwaitValue(t, r.Hub, "default", r.name, "1.0.0 plain")

	server.publishBuild(t, "1.0.0", "rebuilt")
	r.apply(fmt.Sprintf(spec, server.URL, 2, 0))
	r.awaitAdvice(`{"spec":{"forceSyncGeneration":1}}`)
	stage.AwaitValue(t, r.Hub, "default", r.name, "1.0.0 plain")

	r.apply(fmt.Sprintf(spec, server.URL, 2, 1))
	stage.AwaitValue(t, r.Hub, "default", r.name, "1.0.0 rebuilt")
	r.run("helmop wait")
}

func TestPinnedChartThatIsPackedForEachDownloadNeedsARegistry(t *testing.T) {
	t.Parallel()
	r, server := newServedRelease(t, "pinned-repacked")
	server.repacks.Store(true)
	r.apply(fmt.Sprintf("helm: {repo: %q, chart: app, version: 1.0.0}, "+inOnePartition, server.URL))
	stage.AwaitObject(t, r.Hub, stage.Bundles, workspace, r.name, "an error", func(b *fleet.Bundle) bool { return b.Status.Summary.ErrApplied > 0 })
	r.awaitAdvice("copy the chart to a registry")

	r.apply("helm: {repo: 'REGISTRY/charts/app', version: 1.0.0}, " + inOnePartition)
	stage.AwaitValue(t, r.Hub, "default", r.name, "1.0.0 plain")
	r.run("helmop wait")
	r.awaitCondition(t, r.name, "Pinned", "")
}
