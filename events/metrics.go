package events

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	events      map[Kind]prometheus.Counter
	lost        prometheus.Counter
	gaps        prometheus.Counter
	comparisons prometheus.Counter
	overflows   prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, subscriptions func() int, limit int) *metrics {
	f := promauto.With(reg)
	events := f.NewCounterVec(prometheus.CounterOpts{
		Name: "events_total", Help: "Events for subscribers on this node, by kind. An event counts once, however many receive it.",
	}, []string{"kind"})
	m := &metrics{
		events: map[Kind]prometheus.Counter{},
		lost: f.NewCounter(prometheus.CounterOpts{
			Name: "events_lost_notifications_total", Help: "Notifications that this node could not publish. Subscribers are told to fetch what they missed.",
		}),
		gaps: f.NewCounter(prometheus.CounterOpts{
			Name: "events_gaps_total", Help: "How often a conversation had changed in the database without a notification.",
		}),
		comparisons: f.NewCounter(prometheus.CounterOpts{
			Name: "events_comparisons_total", Help: "How often this node compared all subscriptions with the database.",
		}),
		overflows: f.NewCounter(prometheus.CounterOpts{
			Name: "events_overflows_total", Help: "How often a subscriber read so slowly that messages were replaced by a summary.",
		}),
	}
	for _, kind := range []Kind{Ready, Message, Changed, Convo, Welcome, Read, Ephemeral, Reconnect, Heartbeat, Devices, Bookmark, Preferences, Links, Result} {
		m.events[kind] = events.WithLabelValues(string(kind))
	}
	f.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "events_subscriptions", Help: "Open subscriptions on this node.",
	}, func() float64 { return float64(subscriptions()) })
	f.NewGauge(prometheus.GaugeOpts{
		Name: "events_subscriptions_max", Help: "Subscriptions that this node accepts: 90% of MAX_CONNECTIONS.",
	}).Set(float64(limit))
	return m
}
