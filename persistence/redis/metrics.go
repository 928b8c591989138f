package redis

import (
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"catbird/internal/rejection"
)

type clientMetrics struct {
	up      prometheus.Gauge
	outages prometheus.Counter
	refused prometheus.Counter
	errors  *prometheus.CounterVec
	seconds *prometheus.HistogramVec
}

func newClientMetrics(reg prometheus.Registerer) *clientMetrics {
	f := promauto.With(reg)
	m := &clientMetrics{
		up: f.NewGauge(prometheus.GaugeOpts{
			Name: "redis_up", Help: "1 while this node reaches Redis, 0 while it continues without.",
		}),
		outages: f.NewCounter(prometheus.CounterOpts{
			Name: "redis_outages_total", Help: "How often this node lost the connection to Redis.",
		}),
		refused: f.NewCounter(prometheus.CounterOpts{
			Name: "redis_refused_total", Help: "Calls that failed immediately because Redis was unreachable.",
		}),
		errors: f.NewCounterVec(prometheus.CounterOpts{
			Name: "redis_errors_total", Help: "Failed calls to Redis, by operation.",
		}, []string{"op"}),
		seconds: f.NewHistogramVec(prometheus.HistogramOpts{
			Name: "redis_call_seconds", Help: "Duration of calls to Redis, by operation; a pipeline is one call.",
			Buckets: []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .3, 1},
		}, []string{"op"}),
	}
	m.up.Set(1)
	for _, op := range []string{"ping", "renew", "end", "acquire", "fence", "find", "alive", "release", "touch", "replay", "record", "publish", "subscribe", "check"} {
		m.errors.WithLabelValues(op)
		m.seconds.WithLabelValues(op)
	}
	return m
}

func newRejections(reg prometheus.Registerer, log *slog.Logger) *rejection.Tracker {
	t := rejection.NewTracker(prometheus.CounterOpts{
		Name: "redis_rejections_total", Help: "Calls that Redis answered with an error, and checks that found evicted keys or a silent subscription, by cause.",
	}, log, allCauses()...)
	if reg != nil {
		reg.MustRegister(t)
	}
	return t
}

type leaseMetrics struct {
	acquisitions *prometheus.CounterVec
	losses       prometheus.Counter
}

func newLeaseMetrics(reg prometheus.Registerer, sinceRenewal func() time.Duration) *leaseMetrics {
	f := promauto.With(reg)
	m := &leaseMetrics{
		acquisitions: f.NewCounterVec(prometheus.CounterOpts{
			Name: "lease_acquisitions_total", Help: "Requests for the lease of a conversation, by outcome; held: another node owns it.",
		}, []string{"outcome"}),
		losses: f.NewCounter(prometheus.CounterOpts{
			Name: "lease_losses_total", Help: "Leases in Redis that a newer owner had already replaced.",
		}),
	}
	f.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "lease_renewal_age_seconds", Help: "Time since this node's session was last renewed in Redis.",
	}, func() float64 { return sinceRenewal().Seconds() })
	for _, outcome := range []string{"acquired", "held", "error"} {
		m.acquisitions.WithLabelValues(outcome)
	}
	return m
}
