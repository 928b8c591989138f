package exposed

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// TargetLabels contains the labels that Prometheus adds to all scraped series. job and instance
// always exist, the others if the targets come from a ServiceMonitor or PodMonitor.
var TargetLabels = []string{"job", "instance", "namespace", "pod", "service", "container", "endpoint"}

// Metrics contains the metrics of a node, by name.
type Metrics struct {
	metrics map[string]metric
	// recorded contains the labels of the series that rules record.
	recorded map[string]labelSet
}

type metric struct {
	kind string // counter, gauge, histogram or summary
	// values contains the possible values of each label, or nil if any value is possible.
	values map[string][]string
}

// Read parses a list with one metric per line: its type, and each label with its possible
// values, or * if they are not fixed.
func Read(text string) (*Metrics, error) {
	m := &Metrics{metrics: map[string]metric{}, recorded: map[string]labelSet{}}
	for l := range strings.Lines(text) {
		words := strings.Fields(l)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		if len(words) < 2 || !slices.Contains([]string{"counter", "gauge", "histogram", "summary"}, words[1]) {
			return nil, fmt.Errorf("not a metric: %q", l)
		}
		d := metric{kind: words[1], values: map[string][]string{}}
		for _, w := range words[2:] {
			label, values, ok := strings.Cut(w, "=")
			if !ok {
				return nil, fmt.Errorf("not a label: %q in %q", w, l)
			}
			d.values[label] = strings.Split(values, ",")
			if values == "*" {
				d.values[label] = nil
			}
		}
		m.metrics[words[0]] = d
	}
	if len(m.metrics) < 100 {
		return nil, fmt.Errorf("only %d metrics", len(m.metrics))
	}
	return m, nil
}

// series returns the type of a series, counter or gauge, and its own labels. A histogram has no
// series with its bare name.
func (m *Metrics) series(name string) (metric, error) {
	if d, ok := m.metrics[name]; ok {
		switch d.kind {
		case "histogram":
			return metric{}, fmt.Errorf("%s is a histogram: use _bucket, _sum or _count", name)
		case "summary":
			d.kind = "gauge"
		}
		return d, nil
	}
	for _, suffix := range []string{"_bucket", "_sum", "_count"} {
		base, cut := strings.CutSuffix(name, suffix)
		d, ok := m.metrics[base]
		if !cut || !ok || d.kind != "histogram" && (d.kind != "summary" || suffix == "_bucket") {
			continue
		}
		values := maps.Clone(d.values)
		delete(values, "quantile")
		if suffix != "_bucket" {
			delete(values, "le")
		}
		return metric{kind: "counter", values: values}, nil
	}
	return metric{}, fmt.Errorf("no node exposes %s", name)
}

// labelSet contains the labels of a result, without the name of the metric.
type labelSet []string

func setOf(names ...string) labelSet {
	out := slices.Clone(names)
	slices.Sort(out)
	return slices.Compact(out)
}

func (s labelSet) has(name string) bool { return slices.Contains(s, name) }

func (s labelSet) with(names ...string) labelSet { return setOf(append(slices.Clone(s), names...)...) }

func (s labelSet) without(names ...string) labelSet {
	return slices.DeleteFunc(slices.Clone(s), func(name string) bool { return slices.Contains(names, name) })
}
