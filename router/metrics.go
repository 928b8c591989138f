package router

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"catbird/conversation"
	"catbird/router/traffic"
	"catbird/router/xrpc"
)

type metrics struct {
	requests  *prometheus.CounterVec
	endpoints map[conversation.Op]*endpointMetrics
	calls     map[conversation.Op]prometheus.Counter
	errors    map[conversation.Code]prometheus.Counter
}

// endpointMetrics are the metrics of one operation. The counters are looked up once, at startup,
// because a lookup by labels would cost more than counting.
type endpointMetrics struct {
	op       conversation.Op
	requests *prometheus.CounterVec
	byStatus map[int]prometheus.Counter
	// actor and direct are for changes, and duration for all other requests.
	duration, actor, direct prometheus.Observer
}

func newMetrics(reg prometheus.Registerer, table []endpoint, inFlight *inFlight) *metrics {
	f := promauto.With(reg)
	m := &metrics{
		requests: f.NewCounterVec(prometheus.CounterOpts{
			Name: "http_requests_total", Help: "Requests to the client API, by operation and status; 499: the client disconnected.",
		}, []string{"op", "status"}),
		endpoints: map[conversation.Op]*endpointMetrics{},
		errors:    map[conversation.Code]prometheus.Counter{},
	}
	durations := f.NewHistogramVec(prometheus.HistogramOpts{
		Name: "http_request_duration_seconds", Help: "Duration of requests to the client API, from the request's header to the response. A change of a conversation has the path actor or direct.",
		Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
	}, []string{"op", "path"})
	errorCounts := f.NewCounterVec(prometheus.CounterOpts{
		Name: "http_errors_total", Help: "Error responses of the client API, by error name.",
	}, []string{"error"})
	f.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "http_requests_in_flight", Help: "Authenticated requests to the client API that are being processed. The limit is MAX_IN_FLIGHT.",
	}, func() float64 { return float64(inFlight.requests.Load()) })
	f.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "http_in_flight_bytes", Help: "Memory reserved for bodies and responses of requests that are being processed.",
	}, func() float64 { return float64(inFlight.bytes.Load()) })

	calls := f.NewCounterVec(prometheus.CounterOpts{
		Name: "http_subscription_calls_total", Help: "Requests that arrived over a subscription. They also count in http_requests_total, but have no duration.",
	}, []string{"op"})
	m.calls = map[conversation.Op]prometheus.Counter{opUnknown: calls.WithLabelValues(string(opUnknown))}
	for _, c := range callablesOf(table) {
		m.calls[c.op] = calls.WithLabelValues(string(c.op))
	}

	statuses := map[int]bool{200: true, statusClientGone: true}
	for code, status := range xrpc.Statuses {
		statuses[status] = true
		m.errors[code] = errorCounts.WithLabelValues(string(code))
	}
	ops := []conversation.Op{opUnknown}
	for _, e := range table {
		ops = append(ops, e.op)
	}
	for _, op := range ops {
		e := &endpointMetrics{op: op, requests: m.requests, byStatus: map[int]prometheus.Counter{}, duration: durations.WithLabelValues(string(op), "none")}
		e.actor, e.direct = e.duration, e.duration
		if _, isChange := conversation.CommandOf(op); isChange {
			e.actor, e.direct = durations.WithLabelValues(string(op), "actor"), durations.WithLabelValues(string(op), "direct")
		}
		for status := range statuses {
			e.byStatus[status] = m.requests.WithLabelValues(string(op), strconv.Itoa(status))
		}
		m.endpoints[op] = e
	}
	return m
}

func (e *endpointMetrics) observe(r *request, duration time.Duration) {
	e.count(r.status)
	switch {
	case r.byActor:
		e.actor.Observe(duration.Seconds())
	case r.isChange:
		e.direct.Observe(duration.Seconds())
	default:
		e.duration.Observe(duration.Seconds())
	}
}

func (e *endpointMetrics) count(status int) {
	c, ok := e.byStatus[status]
	if !ok {
		c = e.requests.WithLabelValues(string(e.op), strconv.Itoa(status))
	}
	c.Inc()
}

func (r *request) source() traffic.Source {
	return traffic.Source{Convo: r.convo, Account: conversation.Account(r.caller)}
}

// countTraffic reports a request or a call that has ended to the samples of catbirdctl top.
func (rt *Router) countTraffic(r *request, err error, duration time.Duration) {
	rt.config.Traffic.Count(traffic.Request{Source: r.source(), Write: r.isChange, Failed: err != nil, Duration: duration})
}
