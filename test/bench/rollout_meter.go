package main

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"catbird/test/harness"
)

// served counts the requests of the client API, as the chart's recording rules do.
type served struct {
	requests, errors float64
	failed           map[string]float64  // errors, by the labels of their series
	within           map[float64]float64 // the requests that took at most this many seconds
}

func newServed() served { return served{failed: map[string]float64{}, within: map[float64]float64{}} }

// p95 returns milliseconds, interpolated like histogram_quantile.
func (s *served) p95() float64 {
	bounds := slices.Sorted(maps.Keys(s.within))
	lower := 0.0
	for _, upper := range bounds {
		if rank := .95 * s.within[bounds[len(bounds)-1]]; s.within[upper] >= rank {
			return 1e3 * (lower + (upper-lower)*(rank-s.within[lower])/(s.within[upper]-s.within[lower]))
		}
		lower = upper
	}
	return 0
}

// meter adds up the increase of the nodes' counters, also across restarts.
type meter struct {
	last     map[*harness.Node]served
	increase served
}

// take returns the increase since its last call.
func (m *meter) take(ctx context.Context, nodes []*harness.Node) (increase served, err error) {
	for _, n := range nodes {
		if err := m.read(ctx, n); err != nil {
			return served{}, err
		}
	}
	increase, m.increase = m.increase, newServed()
	return increase, nil
}

func (m *meter) read(ctx context.Context, n *harness.Node) error {
	now, err := readServed(ctx, n.URL)
	if err != nil {
		return fmt.Errorf("read the metrics of node %s: %w", n.Name, err)
	}
	if m.last == nil {
		m.last, m.increase = map[*harness.Node]served{}, newServed()
	}
	before := m.last[n]
	m.last[n] = now
	m.increase.requests += now.requests - before.requests
	m.increase.errors += now.errors - before.errors
	for labels, count := range now.failed {
		if count > before.failed[labels] {
			m.increase.failed[labels] += count - before.failed[labels]
		}
	}
	for bound, count := range now.within {
		m.increase.within[bound] += count - before.within[bound]
	}
	return nil
}

func readServed(ctx context.Context, url string) (served, error) {
	s := newServed()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/metrics", http.NoBody)
	if err != nil {
		return s, err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return s, err
	}
	defer res.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(res.Body)
	for _, series := range families["http_requests_total"].GetMetric() {
		s.requests += series.GetCounter().GetValue()
		for _, label := range series.GetLabel() {
			if label.GetName() == "status" && strings.HasPrefix(label.GetValue(), "5") {
				s.errors += series.GetCounter().GetValue()
				s.failed[fmt.Sprint(series.GetLabel())] = series.GetCounter().GetValue()
			}
		}
	}
	for _, series := range families["http_request_duration_seconds"].GetMetric() {
		for _, bucket := range series.GetHistogram().GetBucket() {
			s.within[bucket.GetUpperBound()] += float64(bucket.GetCumulativeCount())
		}
	}
	return s, err
}
