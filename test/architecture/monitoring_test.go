package architecture

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

const (
	rulesFile     = "charts/catbird/files/rules.yaml"
	ruleTests     = "deploy/alerts/rules_test.yaml"
	dashboardFile = "charts/catbird/files/dashboard.json"
	runbooksFile  = "docs/runbooks.md"
)

// readFile returns the contents of a file, given its path relative to the module root.
func readFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("../..", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// exposedMetricsFile lists the metrics of a node. A test in package server compares it with a
// running node.
const exposedMetricsFile = "server/testdata/exposed.txt"

// exposedMetrics returns the types of all metrics, by name.
func exposedMetrics(t *testing.T) map[string]string {
	t.Helper()
	out := map[string]string{}
	for line := range strings.Lines(readFile(t, exposedMetricsFile)) {
		if words := strings.Fields(line); words[0] != "#" {
			out[words[0]] = words[1]
		}
	}
	if len(out) < 100 {
		t.Fatalf("found %d exposed metrics, want at least 100", len(out))
	}
	return out
}

// selectorPattern matches metrics in queries, which always have a selector.
var selectorPattern = regexp.MustCompile(`([a-zA-Z_:][a-zA-Z0-9_:]*)\{`)

// metricOf returns the metric that a series belongs to, or "" if nodes do not expose it.
func metricOf(exposed map[string]string, series string) string {
	if kind := exposed[series]; kind != "" && kind != "histogram" {
		return series
	}
	for _, suffix := range []string{"_bucket", "_sum", "_count"} {
		if base, ok := strings.CutSuffix(series, suffix); ok && exposed[base] == "histogram" {
			return base
		}
	}
	return ""
}

type rule struct {
	Record      string            `yaml:"record"`
	Alert       string            `yaml:"alert"`
	Expr        string            `yaml:"expr"`
	Labels      map[string]string `yaml:"labels"`
	Annotations map[string]string `yaml:"annotations"`
}

func loadRules(t *testing.T) []rule {
	t.Helper()
	var file struct {
		Groups []struct {
			Rules []rule `yaml:"rules"`
		} `yaml:"groups"`
	}
	if err := yaml.Unmarshal([]byte(readFile(t, rulesFile)), &file); err != nil {
		t.Fatal(err)
	}
	var out []rule
	for _, g := range file.Groups {
		out = append(out, g.Rules...)
	}
	if len(out) < 20 {
		t.Fatalf("found %d rules, want at least 20", len(out))
	}
	return out
}

func TestMetricsInRules(t *testing.T) {
	exposed, computed := exposedMetrics(t), map[string]bool{}
	for _, r := range loadRules(t) {
		computed[r.Record] = true
	}
	for _, r := range loadRules(t) {
		for _, m := range selectorPattern.FindAllStringSubmatch(r.Expr, -1) {
			if metricOf(exposed, m[1]) == "" && m[1] != "up" {
				t.Errorf("%s%s: metric %s does not exist", r.Alert, r.Record, m[1])
			}
		}
		for _, name := range recordedSeriesPattern.FindAllString(r.Expr, -1) {
			if !computed[name] {
				t.Errorf("%s: no rule records %s", r.Alert, name)
			}
		}
	}
}

// Every alert has a runbook and a test.
func TestAlertsHaveRunbooksAndTests(t *testing.T) {
	runbooks, tests := readFile(t, runbooksFile), readFile(t, ruleTests)
	anchors := anchorsOf(runbooks)
	alerts := map[string]bool{}
	for _, r := range loadRules(t) {
		if r.Alert == "" {
			continue
		}
		alerts[r.Alert] = true
		if !slices.Contains([]string{"critical", "warning", "info"}, r.Labels["severity"]) {
			t.Errorf("%s has severity %q", r.Alert, r.Labels["severity"])
		}
		if r.Annotations["summary"] == "" || r.Annotations["description"] == "" {
			t.Errorf("%s has no summary or no description", r.Alert)
		}
		anchor := strings.ToLower(r.Alert)
		if got := r.Annotations["runbook_url"]; got != runbooksFile+"#"+anchor || !anchors[anchor] {
			t.Errorf("%s links to %q; is there a section in %s?", r.Alert, got, runbooksFile)
		}
		if !strings.Contains(tests, `alertname="`+r.Alert+`"`) {
			t.Errorf("no test in %[2]s makes %[1]s fire", r.Alert, ruleTests)
		}
	}
	for _, m := range regexp.MustCompile(`(?m)^### (Catbird\w+)$`).FindAllStringSubmatch(runbooks, -1) {
		if !alerts[m[1]] {
			t.Errorf("%s has a section for %s, which is not an alert", runbooksFile, m[1])
		}
	}
}

func TestDashboardQueriesFollowTheChosenInstances(t *testing.T) {
	var dashboard any
	if err := json.Unmarshal([]byte(readFile(t, dashboardFile)), &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, expr := range stringsByKey(dashboard, "expr") {
		if !strings.Contains(expr, `instance=~"$instance"`) {
			t.Errorf("a query does not use the variable $instance: %s", expr)
		}
	}
}

// stringsByKey returns all strings with the given key in a JSON value.
func stringsByKey(v any, key string) (out []string) {
	switch v := v.(type) {
	case map[string]any:
		for k, inner := range v {
			if s, ok := inner.(string); ok && k == key {
				out = append(out, s)
			}
			out = append(out, stringsByKey(inner, key)...)
		}
	case []any:
		for _, inner := range v {
			out = append(out, stringsByKey(inner, key)...)
		}
	}
	return out
}
