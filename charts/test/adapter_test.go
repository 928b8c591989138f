package charttest

import (
	"slices"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"sigs.k8s.io/prometheus-adapter/pkg/config"
	"sigs.k8s.io/yaml"

	"catbird/charts/test/exposed"
)

// adapterRules returns the rules for prometheus-adapter from the documentation.
func adapterRules(t *testing.T) []config.DiscoveryRule {
	t.Helper()
	var file struct {
		Rules struct {
			Custom []config.DiscoveryRule `json:"custom"`
		} `json:"rules"`
	}
	if err := yaml.UnmarshalStrict([]byte(readFile(t, repository+"/deploy/prometheus/adapter-values.yaml")), &file); err != nil {
		t.Fatal(err)
	}
	return file.Rules.Custom
}

// The adapter provides every pod metric that the autoscaler of the chart uses: each rule
// selects a series that nodes expose, for each pod of the namespace.
func TestAdapterProvidesTheMetricsOfTheAutoscaler(t *testing.T) {
	scaler := find[autoscalingv2.HorizontalPodAutoscaler](t, render(t, matrix["autoscaled"]).Objects, "catbird")
	used := map[string]bool{}
	for _, m := range scaler.Spec.Metrics {
		if m.Pods != nil {
			used[m.Pods.Metric.Name] = true
		}
	}
	known, rules := knownMetrics(t), adapterRules(t)
	if len(used) == 0 || len(used) != len(rules) {
		t.Errorf("the autoscaler uses %v, but there are %d rules", used, len(rules))
	}
	for _, rule := range rules {
		if _, err := known.Check(rule.SeriesQuery); err != nil {
			t.Error(err)
		}
		series, err := parser.NewParser(parser.Options{}).ParseMetricSelector(rule.SeriesQuery)
		if err != nil {
			t.Fatal(err)
		}
		name := series[slices.IndexFunc(series, hasName(model.MetricNameLabel))].Value
		if !used[name] || rule.Name.Matches+rule.Name.As != "" {
			t.Errorf("the autoscaler does not use %s", name)
		}
		of := map[string]string{} // labels by the kind of object that they name
		for label, r := range rule.Resources.Overrides {
			of[strings.TrimSuffix(r.Resource, "s")] = label
			if !slices.Contains(exposed.TargetLabels, label) || !slices.ContainsFunc(series, hasName(label)) {
				t.Errorf("series of %s may not have the label %s", name, label)
			}
		}
		query := adapterQuery(t, rule.MetricsQuery, name, of["pod"], of["namespace"]+`="chat",`+of["pod"]+`=~"catbird-0|catbird-1"`)
		if result, err := known.Check(query); err != nil || !slices.Equal(result, []string{of["pod"]}) {
			t.Errorf("the result has the labels %v: %v", result, err)
		}
		p := newPrometheus(t)
		for _, s := range []string{
			`{namespace="chat", pod="catbird-0", job="catbird"} 7x5`, `{namespace="chat", pod="catbird-0", job="more"} 7x5`,
			`{namespace="chat", pod="catbird-1", job="catbird"} 8x5`, `{namespace="chat", pod="other"} 100x5`, `{namespace="else", pod="catbird-1"} 100x5`,
		} {
			p.load(t, name+s, time.Minute)
		}
		if got, want := strings.Join(formatVector(p.query(t, query, time.Minute)), "; "), `{pod="catbird-0"} 7; {pod="catbird-1"} 8`; got != want {
			t.Errorf("%s returns %s, want %s", query, got, want)
		}
	}
}

func hasName(label string) func(*labels.Matcher) bool {
	return func(m *labels.Matcher) bool { return m.Name == label }
}

// adapterQuery fills in the template of a query, as the adapter does.
func adapterQuery(t *testing.T, text, series, by, matchers string) string {
	t.Helper()
	parsed, err := template.New("").Delims("<<", ">>").Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := parsed.Execute(&out, struct{ Series, LabelMatchers, GroupBy string }{series, matchers, by}); err != nil {
		t.Fatal(err)
	}
	return out.String()
}
