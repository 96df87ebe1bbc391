package shards_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/certs"
	"github.com/rancher/fleet/e2e/proc"
	"github.com/rancher/fleet/e2e/stage"
)

func (f *fixture) scrape(t *testing.T, name string) string {
	return fetch(stage.Context(t), "http://"+f.metrics[name]+"/metrics")
}

func (f *fixture) awaitMetric(t *testing.T, name, pattern string) (series []string) {
	t.Helper()
	stage.Eventually(t, pattern+" from "+name, func(context.Context) (bool, string, error) {
		series = regexp.MustCompile(pattern).FindAllString(f.scrape(t, name), -1)
		return len(series) > 0, "no match", nil
	})
	return series
}

// createGatewayCertificate makes the controller export the gateway's metrics. No gateway has to run for that.
func (f *fixture) createGatewayCertificate(t *testing.T) {
	authority, err := certs.NewAuthority("gateway-ca")
	require.NoError(t, err)
	pair, err := authority.Server("gateway", 30*24*time.Hour, "127.0.0.1")
	require.NoError(t, err)
	_, err = f.Hub.Kube.CoreV1().Secrets(stage.SystemNamespace).Create(t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "fleet-gateway-tls"},
		Type:       corev1.SecretTypeTLS,
		Data:       map[string][]byte{corev1.TLSCertKey: pair.Cert, corev1.TLSPrivateKeyKey: pair.Key},
	}, metav1.CreateOptions{})
	require.NoError(t, err)
}

// startPrometheus returns its address, or "" if it is not installed. Like a ServiceMonitor it adds a namespace label.
func (f *fixture) startPrometheus(t *testing.T) string {
	program, err := exec.LookPath("prometheus")
	if err != nil {
		return ""
	}
	dir, address := t.TempDir(), stage.FreeAddress(t)
	config := fmt.Appendf(nil, `scrape_configs: [{job_name: fleet, scrape_interval: 2s, static_configs: [{targets: ["%s"], labels: {namespace: %s}}]}]`,
		strings.Join(slices.Collect(maps.Values(f.metrics)), `","`), stage.SystemNamespace)
	require.NoError(t, os.WriteFile(dir+"/config.yaml", config, 0o600))
	proc.Run(t, proc.Spec{Name: "prometheus", Path: program, Log: dir + "/log", Args: []string{
		"--config.file=" + dir + "/config.yaml", "--storage.tsdb.path=" + dir + "/data", "--web.listen-address=" + address,
	}})
	return address
}

func (f *fixture) testQueries(t *testing.T, prometheus string) {
	if prometheus == "" {
		t.Skip("prometheus is not on PATH: install Debian's prometheus package")
	}
	f.createCluster(t, "unregistered")
	read := func(name string) []byte {
		content, err := os.ReadFile(filepath.Join(f.Root, "charts/fleet/monitoring", name))
		require.NoError(t, err)
		return content
	}
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	require.NoError(t, json.Unmarshal(read("dashboard.json"), &dashboard))
	require.NotEmpty(t, dashboard.Panels)
	// promtool tests the alerts on invented series. This checks that their selectors match real ones.
	queries := regexp.MustCompile(`fleet_\w+(\{[^}]*\})?`).FindAllString(string(read("alerts.yaml")), -1)
	for _, panel := range dashboard.Panels {
		require.NotEmpty(t, panel.Targets)
		for _, target := range panel.Targets {
			queries = append(queries, strings.ReplaceAll(target.Expr, "$__rate_interval", "5m"))
		}
	}
	// This hub has no problem, no pause and no rare event to show. The suite alerts runs those queries.
	queries = slices.DeleteFunc(queries, regexp.MustCompile(`fleet_problems|fleet_workspace_paused|level!~|__range`).MatchString)
	for _, query := range append(queries, `sum(fleet_leader) == 6`, `sum(fleet_bundle_state) == sum(fleet_bundles)`) {
		stage.Eventually(t, "a result for "+query, func(ctx context.Context) (bool, string, error) {
			body := fetch(ctx, "http://"+prometheus+"/api/v1/query?query="+url.QueryEscape(query))
			return strings.Contains(body, `"result":[{`), body, nil
		})
	}
}

func (f *fixture) testWithoutObjectMetrics(t *testing.T) {
	for name, total := range map[string]string{"fleet-controller": `fleet_bundles\{`, "gitjob-shard-a": `fleet_gitrepos\{state="Ready"\} 1`} {
		require.Contains(t, f.scrape(t, name), `namespace="`+workspace)
		f.stop(t, name)
		f.start(t, name, "--disable-per-object-metrics")
		f.awaitMetric(t, name, total)
		require.NotContains(t, f.scrape(t, name), `namespace="`+workspace)
	}
}

func (f *fixture) testLogs(t *testing.T) {
	for _, process := range f.Processes() {
		log, err := os.ReadFile(process.Log)
		require.NoError(t, err)
		require.NotEmpty(t, log, process.Name)
		for line := range strings.Lines(string(log)) {
			var entry struct{ Time, Level, Msg string }
			if assert.NoError(t, json.Unmarshal([]byte(line), &entry), "%s: %s", process.Name, line) {
				assert.NotContains(t, []string{entry.Time, entry.Level, entry.Msg}, "", line)
			}
		}
	}
}
