package alerts_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/rancher/fleet/e2e/proc"
	"github.com/rancher/fleet/e2e/stage"
)

const speedup = 10

func requirePrograms(t *testing.T) {
	t.Helper()
	for _, program := range []string{"prometheus", "prometheus-alertmanager"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not on PATH: install Debian's package of that name", program)
		}
	}
}

func readProjectFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("../../..", path))
	require.NoError(t, err)
	return string(content)
}

func writeFile(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// fasterRules divides every delay and range by speedup, and replaces the day of a pause with a minute.
func fasterRules(t *testing.T) string {
	t.Helper()
	rules := readProjectFile(t, "charts/fleet/monitoring/alerts.yaml")
	rules = regexp.MustCompile(`\b\d+[mh]\b`).ReplaceAllStringFunc(rules, func(text string) string {
		duration, err := time.ParseDuration(text)
		require.NoError(t, err)
		return fmt.Sprintf("%.0fs", duration.Seconds()/speedup)
	})
	require.Contains(t, rules, ">= 86400")
	return strings.ReplaceAll(rules, ">= 86400", ">= 60")
}

// prometheus is the address of a Prometheus server.
type prometheus string

// startPrometheus scrapes the metrics addresses of Pods, and adds the labels that a ServiceMonitor would.
func startPrometheus(t *testing.T, pods map[string]string, alertmanager string) prometheus {
	t.Helper()
	dir, address := t.TempDir(), stage.FreeAddress(t)
	var targets []string
	for pod, target := range pods {
		targets = append(targets, fmt.Sprintf("{targets: [%q], labels: {namespace: %s, pod: %s}}", target, stage.SystemNamespace, pod))
	}
	config := fmt.Sprintf(`global: {scrape_interval: 3s, evaluation_interval: 3s}
rule_files: [%q]
alerting: {alertmanagers: [{static_configs: [{targets: [%q]}]}]}
scrape_configs: [{job_name: fleet, static_configs: [%s]}]
`, writeFile(t, dir, "alerts.yaml", fasterRules(t)), alertmanager, strings.Join(targets, ", "))
	runServer(t, dir, "prometheus", address, "--config.file="+writeFile(t, dir, "config.yaml", config), "--storage.tsdb.path="+dir+"/data")
	return prometheus(address)
}

func runServer(t *testing.T, dir, name, address string, args ...string) {
	t.Helper()
	program, err := exec.LookPath(name)
	require.NoError(t, err)
	server := proc.Run(t, proc.Spec{Name: name, Path: program, Log: filepath.Join(dir, "log"), Args: append(args, "--web.listen-address="+address)})
	require.NoError(t, stage.AwaitListening(stage.Context(t), server, address))
}

type sample struct {
	Labels map[string]string `json:"metric"`
}

func (p prometheus) query(ctx context.Context, query string) ([]sample, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+string(p)+"/api/v1/query?query="+url.QueryEscape(query), nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	var answer struct {
		Error string
		Data  struct{ Result []sample }
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return nil, err
	}
	if answer.Error != "" {
		return nil, fmt.Errorf("query %s: %s", query, answer.Error)
	}
	return answer.Data.Result, nil
}

// await waits until a query has a result.
func (p prometheus) await(t *testing.T, query string) (result []sample) {
	t.Helper()
	stage.Eventually(t, "a result for "+query, func(ctx context.Context) (found bool, seen string, err error) {
		result, err = p.query(ctx, query)
		return len(result) > 0, "no result", err
	})
	return result
}
