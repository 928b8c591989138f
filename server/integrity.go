package server

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/persistence"
	"catbird/router/admin"
)

// integrityMetrics wraps the admin API's store and exports the results of integrity checks as
// metrics, so that a scheduled check can trigger an alert.
type integrityMetrics struct {
	admin.Store
	findings *prometheus.GaugeVec
	checked  prometheus.Gauge
}

func newIntegrityMetrics(store admin.Store, reg prometheus.Registerer) (*integrityMetrics, error) {
	m := &integrityMetrics{
		Store: store,
		findings: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "integrity_findings", Help: "Violations that the last integrity check by this node found.",
		}, []string{"kind"}),
		checked: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "integrity_checked_timestamp_seconds", Help: "When the last integrity check by this node ended; 0: none yet.",
		}),
	}
	for _, c := range []prometheus.Collector{m.findings, m.checked} {
		if err := reg.Register(c); err != nil {
			return nil, fmt.Errorf("registering the metrics of integrity checks: %w", err)
		}
	}
	m.set(persistence.Integrity{}) // create the series before the first check
	return m, nil
}

// Integrity checks the stored data. A check that fails does not change the metrics.
func (m *integrityMetrics) Integrity(ctx context.Context, since time.Time) (persistence.Integrity, error) {
	found, err := m.Store.Integrity(ctx, since)
	if err == nil {
		m.set(found)
		m.checked.SetToCurrentTime()
	}
	return found, err
}

func (m *integrityMetrics) set(found persistence.Integrity) {
	for kind, f := range map[string]persistence.Finding{
		"duplicate_epochs": found.DuplicateEpochs, "missing_epochs": found.MissingEpochs,
		"sequence_gaps": found.SequenceGaps, "epoch_mismatches": found.EpochMismatches, "missing_files": found.MissingFiles,
	} {
		m.findings.WithLabelValues(kind).Set(float64(f.Count))
	}
}
