package charttest

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql/parser"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"catbird/charts/test/chart"
	"catbird/charts/test/exposed"
)

// knownMetrics returns a checker that knows all series that nodes expose and that rules record.
func knownMetrics(t *testing.T) *exposed.Metrics {
	t.Helper()
	m, err := exposed.Read(readFile(t, repository+"/server/testdata/exposed.txt"))
	if err != nil {
		t.Fatal(err)
	}
	if err := checkRules(m, loadRules(t)); err != nil {
		t.Fatal(err)
	}
	return m
}

// checkRules checks the queries of rules and the texts of their alerts, and adds the series
// that they record.
func checkRules(m *exposed.Metrics, file monitoringv1.PrometheusRuleSpec) error {
	var errs []error
	for _, alerts := range []bool{false, true} {
		for _, g := range file.Groups {
			for _, r := range g.Rules {
				if alerts != (r.Alert != "") {
					continue
				}
				if err := checkRule(m, r); err != nil {
					errs = append(errs, fmt.Errorf("%s: %s%s: %w", g.Name, r.Alert, r.Record, err))
				}
			}
		}
	}
	return errors.Join(errs...)
}

func checkRule(m *exposed.Metrics, r monitoringv1.Rule) error {
	if r.Record != "" {
		return m.Record(r.Record, r.Expr.String(), r.Labels)
	}
	result, err := m.Check(r.Expr.String())
	for _, text := range slices.Concat(slices.Collect(maps.Values(r.Labels)), slices.Collect(maps.Values(r.Annotations))) {
		err = errors.Join(err, exposed.CheckLabels(text, result))
	}
	return err
}

func loadRules(t *testing.T) monitoringv1.PrometheusRuleSpec {
	t.Helper()
	var file monitoringv1.PrometheusRuleSpec
	if err := yaml.UnmarshalStrict([]byte(readFile(t, chart.Dir+"/files/rules.yaml")), &file); err != nil {
		t.Fatal(err)
	}
	if len(file.Groups) == 0 {
		t.Fatal("there are no rules")
	}
	return file
}

func TestAlertsUseExistingMetrics(t *testing.T) {
	knownMetrics(t)
}

// Prometheus accepts the file as a rule file.
func TestPrometheusAcceptsTheRules(t *testing.T) {
	_, errs := rulefmt.Parse([]byte(readFile(t, chart.Dir+"/files/rules.yaml")), false, model.LegacyValidation, parser.NewParser(parser.Options{}), slog.New(slog.DiscardHandler))
	for _, err := range errs {
		t.Error(err)
	}
}

// Mistakes in rules are detected.
func TestMistakesInRulesAreDetected(t *testing.T) {
	text := readFile(t, chart.Dir+"/files/rules.yaml")
	for _, mistake := range [][2]string{
		{`status=~"5.."`, `statuz=~"5.."`},
		{`status=~"5.."`, `status=~"6.."`},
		{`node_ready{job`, `node_redy{job`},
		{`sum by (namespace, job) (node_ready`, `sum by (namespace, jbo) (node_ready`},
		{`catbird:http_errors:ratio_rate1h > 14.4`, `catbird:http_errors:ratio_rate2h > 14.4`},
		{`kind="duplicate_epochs"`, `kind="duplicate_epoch"`},
		{`reason="crashed"`, `reason="crash"`},
		{`outcome=~"unreachable|lost"`, `outcome=~"unreached|lost"`},
		{`(http_request_duration_seconds_bucket{`, `(http_request_duration_seconds{`},
		{`sum by (namespace, job, le) (rate(http_request`, `sum by (namespace, job) (rate(http_request`},
		{`process_resident_memory_bytes`, `process_resident_memory`},
		{`integrity_findings{job=~".*catbird.*", kind="d`, `integrity_finding{job=~".*catbird.*", kind="d`},
		{`$labels.instance }} continues without Redis`, `$labels.node }} does not reach Redis`},
		{`increase(session_lost_total`, `increase(session_age_seconds`},
		{`unless sum by (namespace, job) (increase(housekeeping_runs_total`, `unless sum by (namespace) (increase(housekeeping_runs_total`},
	} {
		if !strings.Contains(text, mistake[0]) {
			t.Fatalf("no rule contains %s", mistake[0])
		}
		var file monitoringv1.PrometheusRuleSpec
		if err := yaml.UnmarshalStrict([]byte(strings.Replace(text, mistake[0], mistake[1], 1)), &file); err != nil {
			t.Fatal(err)
		}
		if err := checkRules(knownMetrics(t), file); err == nil {
			t.Errorf("%s instead of %s is not detected", mistake[1], mistake[0])
		}
	}
}

// The PrometheusRule contains exactly the rules of the file, including the braces of templates.
func TestPrometheusRuleMatchesTheFile(t *testing.T) {
	rendered := find[monitoringv1.PrometheusRule](t, render(t, `prometheusRule: {enabled: true, labels: {release: p}}`).Objects, "catbird")
	want, got := asJSON(t, loadRules(t)), asJSON(t, rendered.Spec)
	if want != got {
		t.Errorf("the rules are\n%s\nwant\n%s", got, want)
	}
	if !strings.Contains(got, "{{ $") {
		t.Error("no rule contains a template, so this test is incomplete")
	}
	if rendered.Labels["release"] != "p" {
		t.Error("the label release is missing, so Prometheus would not select the rule")
	}
}

// The runbook links of alerts use the configured base URL.
func TestRunbookLinks(t *testing.T) {
	rendered := find[monitoringv1.PrometheusRule](t, render(t, `prometheusRule: {enabled: true, runbooks: "https://wiki.example.org/catbird"}`).Objects, "catbird")
	for _, g := range rendered.Spec.Groups {
		for _, r := range g.Rules {
			if r.Alert == "" {
				continue
			}
			if got, want := r.Annotations["runbook_url"], "https://wiki.example.org/catbird#"+strings.ToLower(r.Alert); got != want {
				t.Errorf("%s links to %s, want %s", r.Alert, got, want)
			}
		}
	}
}

func asJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// intervals are the variables for durations in queries of Grafana.
var intervals = regexp.MustCompile(`\$__(rate_interval|interval|range)|\$\{__(rate_interval|interval|range)\}`)

// checkDashboard checks the queries of panels, annotations and variables, and the labels in
// legends. It returns the number of queries.
func checkDashboard(m *exposed.Metrics, text string) (count int, err error) {
	var dashboard map[string]any
	if err := json.Unmarshal([]byte(text), &dashboard); err != nil {
		return 0, err
	}
	var errs []error
	walkJSON(dashboard, func(o map[string]any) {
		for key, legend := range map[string]string{"expr": "legendFormat", "definition": "", "query": ""} {
			query, _ := o[key].(string)
			if query == "" || o["type"] == "datasource" {
				continue
			}
			count++
			if key == "expr" {
				result, err := m.Check(intervals.ReplaceAllString(query, "5m"))
				text, _ := o[legend].(string)
				errs = append(errs, err, exposed.CheckLabels(text, result))
			} else {
				errs = append(errs, checkVariable(m, query))
			}
		}
	})
	return count, errors.Join(errs...)
}

// checkVariable checks label_values(series, label).
func checkVariable(m *exposed.Metrics, query string) error {
	inner, ok := strings.CutPrefix(query, "label_values(")
	at := strings.LastIndex(inner, ",")
	if !ok || at < 0 {
		return fmt.Errorf("not supported: %s", query)
	}
	result, err := m.Check(inner[:at])
	if label := strings.Trim(inner[at:], ", )"); !slices.Contains(result, label) {
		err = errors.Join(err, fmt.Errorf("no label %s in %s", label, query))
	}
	return err
}

// walkJSON calls f for every object in a JSON value.
func walkJSON(v any, f func(map[string]any)) {
	switch v := v.(type) {
	case map[string]any:
		f(v)
		for _, inner := range v {
			walkJSON(inner, f)
		}
	case []any:
		for _, inner := range v {
			walkJSON(inner, f)
		}
	}
}

func TestDashboardUsesExistingMetrics(t *testing.T) {
	text := readFile(t, chart.Dir+"/files/dashboard.json")
	count, err := checkDashboard(knownMetrics(t), text)
	if err != nil {
		t.Error(err)
	}
	if count < 100 {
		t.Errorf("the dashboard has only %d queries", count)
	}
	rendered := find[corev1.ConfigMap](t, render(t, `dashboard: {enabled: true}`).Objects, "catbird-dashboard")
	if strings.TrimSpace(rendered.Data["catbird.json"]) != strings.TrimSpace(text) || rendered.Labels["grafana_dashboard"] != "1" {
		t.Error("the ConfigMap does not contain the unchanged dashboard, or lacks its label")
	}
}

// Mistakes in dashboards are detected.
func TestMistakesInDashboardsAreDetected(t *testing.T) {
	text := readFile(t, chart.Dir+"/files/dashboard.json")
	for _, mistake := range [][2]string{
		{`sum by (status)`, `sum by (statuz)`},
		{`status=~\"5..\"`, `statuz=~\"5..\"`},
		{`kind=\"duplicate_epochs\"`, `kind=\"duplicates\"`},
		{`go_goroutines{`, `go_gorutines{`},
		{`process_open_fds{`, `process_fds{`},
		{`(http_request_duration_seconds_bucket{`, `(http_request_duration_seconds{`},
		{`quantile=\"1\"`, `quantile=\"0.9\"`},
		{`{{status}}`, `{{statuz}}`},
		{`label_values(node_ready, namespace)`, `label_values(node_ready, namespce)`},
		{`label_values(node_ready{namespace=~\"$namespace\"}, job)`, `label_values(node_redy{namespace=~\"$namespace\"}, job)`},
		{`(actor_flag_changes_total{`, `(actor_flags_total{`},
	} {
		if !strings.Contains(text, mistake[0]) {
			t.Fatalf("the dashboard does not contain %s", mistake[0])
		}
		if _, err := checkDashboard(knownMetrics(t), strings.Replace(text, mistake[0], mistake[1], 1)); err == nil {
			t.Errorf("%s instead of %s is not detected", mistake[1], mistake[0])
		}
	}
}

// documentedQuery matches queries in documents: code within a line, or an indented line.
var documentedQuery = regexp.MustCompile("(?m)(?:`|^    )([^`\n]*\\{job=~[^`\n]*)(?:`|$)")

// The Prometheus queries in the documentation use series that exist.
func TestDocumentedQueriesUseExistingMetrics(t *testing.T) {
	m, found := knownMetrics(t), 0
	files, err := filepath.Glob(repository + "/docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		for _, q := range documentedQuery.FindAllStringSubmatch(readFile(t, file), -1) {
			found++
			if _, err := m.Check(q[1]); err != nil {
				t.Errorf("%s: %v", filepath.Base(file), err)
			}
		}
	}
	if found < 10 {
		t.Errorf("only %d queries were found", found)
	}
}

// The rules select the job catbird. The chart sets this job name for every release name.
func TestJobNameMatchesTheRules(t *testing.T) {
	for _, text := range []string{"{nameOverride: chat, serviceMonitor: {enabled: true}}", "{nameOverride: chat, podMonitor: {enabled: true}}"} {
		label, labeled := "", false
		objects := render(t, text).Objects
		for _, o := range objects {
			switch m := o.Typed.(type) {
			case *monitoringv1.ServiceMonitor:
				label = m.Spec.JobLabel
			case *monitoringv1.PodMonitor:
				label = m.Spec.JobLabel
			}
		}
		for _, o := range objects {
			if pod := o.Pod(); pod != nil && pod.Labels["app.kubernetes.io/component"] == "node" {
				labeled = pod.Labels[label] == "catbird"
			}
		}
		if !labeled || find[corev1.Service](t, objects, "catbird-chat-nodes").Labels[label] != "catbird" && strings.Contains(text, "service") {
			t.Errorf("%s: the name of the job is not catbird (label %s)", text, label)
		}
	}
}

func TestSingleAlertsCanBeTurnedOff(t *testing.T) {
	names := func(values string) (all []string) {
		for _, g := range find[monitoringv1.PrometheusRule](t, render(t, values).Objects, "catbird").Spec.Groups {
			for _, r := range g.Rules {
				all = append(all, r.Alert+r.Record)
			}
		}
		return all
	}
	all := names(`prometheusRule: {enabled: true}`)
	want := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return name == "CatbirdSlow" || name == "CatbirdErrors" })
	got := names(`prometheusRule: {enabled: true, disabledAlerts: [CatbirdSlow, CatbirdErrors]}`)
	if !slices.Equal(got, want) || len(got) != len(all)-2 {
		t.Errorf("the rules are %v, want %v", got, want)
	}
}
