package admission

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct{ mismatch, others, outdated prometheus.Gauge }

func newMetrics(reg prometheus.Registerer) (metrics, error) {
	m := metrics{
		mismatch: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "cluster_database_mismatch", Help: "1 while this node is not ready because its cluster uses another database.",
		}),
		others: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "cluster_members_other_database", Help: "Members that use another database than this node.",
		}),
		outdated: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "cluster_members_outdated", Help: "Members whose release is too old to share a cluster with this node.",
		}),
	}
	if reg == nil {
		return m, nil
	}
	return m, errors.Join(reg.Register(m.mismatch), reg.Register(m.others), reg.Register(m.outdated))
}

func (m metrics) set(mismatch bool, others int) {
	value := 0.0
	if mismatch {
		value = 1
	}
	m.mismatch.Set(value)
	m.others.Set(float64(others))
}
