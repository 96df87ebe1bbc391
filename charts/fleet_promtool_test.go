package charts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

// These types are the input of promtool test rules.
type (
	promtoolFile struct {
		RuleFiles          []string       `json:"rule_files"`
		EvaluationInterval string         `json:"evaluation_interval"`
		Tests              []promtoolTest `json:"tests"`
	}
	promtoolTest struct {
		Interval string           `json:"interval"`
		Series   []promtoolSeries `json:"input_series"`
		Queries  []promtoolQuery  `json:"promql_expr_test"`
	}
	promtoolSeries struct {
		Series string `json:"series"`
		Values string `json:"values"`
	}
	promtoolQuery struct {
		Expr    string           `json:"expr"`
		Time    string           `json:"eval_time"`
		Samples []promtoolSample `json:"exp_samples"`
	}
	promtoolSample struct {
		Labels string `json:"labels"`
		Value  int    `json:"value"`
	}
)

// period includes both ends.
type period struct{ from, to time.Duration }

func during(periods []period, at time.Duration) bool {
	return slices.ContainsFunc(periods, func(p period) bool { return p.from <= at && at <= p.to })
}

// leaders has the periods in which each Pod leads and is scraped.
type leaders map[string][]period

// scrapes builds a test whose rules are evaluated as often as the hub is scraped.
type scrapes struct {
	interval, length time.Duration
	leaders          leaders
	test             promtoolTest
}

func newScrapes(interval, length time.Duration, pods leaders) *scrapes {
	s := &scrapes{interval: interval, length: length, leaders: pods, test: promtoolTest{Interval: seconds(interval)}}
	s.addConstant(`fleet_leader{role="controller"}`, "1")
	s.addConstant(`fleet_leader{role="gitjob"}`, "1")
	s.addConstant(`fleet_clusters{joined_by="local",state="Connected"}`, "1")
	return s
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.0fs", d.Seconds()) }

func (s *scrapes) addConstant(series, value string) { s.add(series, nil, "", value) }

// add exports a series from each leader, with the labels that a ServiceMonitor adds. With an empty value, the series is absent.
func (s *scrapes) add(series string, problem []period, failing, healthy string) {
	for pod, leads := range s.leaders {
		var values []string
		for at := time.Duration(0); at <= s.length; at += s.interval {
			value := healthy
			if during(problem, at) {
				value = failing
			}
			if value == "" || !during(leads, at) {
				value = "stale"
			}
			values = append(values, value)
		}
		target := fmt.Sprintf(`{namespace="cattle-fleet-system",job="fleet",pod=%q,instance="%s:8080",`, pod, pod)
		s.test.Series = append(s.test.Series, promtoolSeries{Series: strings.Replace(series, "{", target, 1), Values: strings.Join(values, " ")})
	}
}

// expect checks the result of a query at one time.
func (s *scrapes) expect(at time.Duration, query string, series ...string) {
	samples := []promtoolSample{}
	for _, labels := range series {
		samples = append(samples, promtoolSample{Labels: labels, Value: 1})
	}
	s.test.Queries = append(s.test.Queries, promtoolQuery{Expr: query, Time: seconds(at), Samples: samples})
}

// expectSilence checks that no alert has ever fired.
func (s *scrapes) expectSilence() {
	s.expect(s.length, `max_over_time(ALERTS{alertstate="firing"}[1d])`)
}

func (s *scrapes) run(t *testing.T, rules string) {
	t.Helper()
	file, err := yaml.Marshal(promtoolFile{RuleFiles: []string{"alerts.yaml"}, EvaluationInterval: s.test.Interval, Tests: []promtoolTest{s.test}})
	require.NoError(t, err)
	runPromtool(t, rules, file)
}

// shippedRules returns the rules that the chart renders, and skips the test without promtool.
func shippedRules(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not on PATH: install Debian's prometheus package")
	}
	return alertRules(t, "metrics: {prometheusRule: {enabled: true}}")
}

func runPromtool(t *testing.T, rules string, tests []byte) {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "alerts.yaml"), []byte(rules), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "tests.yaml"), tests, 0o600))
	out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", filepath.Join(dir, "tests.yaml")).CombinedOutput()
	require.NoError(t, err, "%.8000s", out)
}
