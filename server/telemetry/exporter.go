package telemetry

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// spanExporter wraps an exporter. It counts spans, logs errors itself instead of leaving them to
// the SDK's global error handler, and can be aborted.
type spanExporter struct {
	exporter sdktrace.SpanExporter
	log      *slog.Logger

	run   context.Context // canceled by abort
	abort context.CancelCauseFunc
	done  chan struct{} // closed after Shutdown

	spans             prometheus.Counter
	delivered, failed prometheus.Counter

	mu       sync.Mutex
	lost     int // spans since the last log line
	loggedAt time.Time
}

const (
	// logInterval is the minimum time between two log lines about failed exports.
	logInterval = time.Minute
	// maxErrorText bounds how much of an error is logged: it may contain the collector's response.
	maxErrorText = 256
)

func newSpanExporter(e sdktrace.SpanExporter, log *slog.Logger, reg prometheus.Registerer) *spanExporter {
	f := promauto.With(reg)
	outcomes := f.NewCounterVec(prometheus.CounterOpts{
		Name: "trace_exported_spans_total", Help: "Spans that were sent to the collector, by outcome.",
	}, []string{"outcome"})
	s := &spanExporter{
		exporter: e, log: log.With(ComponentKey, "traces"), done: make(chan struct{}),
		spans: f.NewCounter(prometheus.CounterOpts{
			Name: "trace_spans_total", Help: "Spans that ended; those never exported found the queue full.",
		}),
		delivered: outcomes.WithLabelValues("delivered"), failed: outcomes.WithLabelValues("failed"),
	}
	s.run, s.abort = context.WithCancelCause(context.Background())
	return s
}

// ExportSpans implements sdktrace.SpanExporter. It never fails, because the SDK could only log the
// error.
func (e *spanExporter) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := context.AfterFunc(e.run, func() { cancel(context.Cause(e.run)) })
	defer stop()
	err := e.exporter.ExportSpans(ctx, spans)
	if err == nil {
		e.delivered.Add(float64(len(spans)))
		return nil
	}
	e.failed.Add(float64(len(spans)))
	e.logFailure(len(spans), err)
	return nil
}

// logFailure logs a failed export, unless it logged one recently.
func (e *spanExporter) logFailure(lost int, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.lost += lost
	now := time.Now()
	if !e.loggedAt.IsZero() && now.Sub(e.loggedAt) < logInterval && e.run.Err() == nil {
		return
	}
	text := err.Error()
	if len(text) > maxErrorText {
		text = text[:maxErrorText] + "…"
	}
	e.log.Warn("spans not delivered to the collector", "spans", e.lost, "error", text)
	e.lost, e.loggedAt = 0, now
}

// Shutdown implements sdktrace.SpanExporter. The SDK calls it once, after the last export.
func (e *spanExporter) Shutdown(ctx context.Context) error {
	defer close(e.done)
	defer e.abort(nil)
	return e.exporter.Shutdown(ctx)
}

// spanCounter counts the spans that a processor receives.
type spanCounter struct {
	sdktrace.SpanProcessor
	spans prometheus.Counter
}

// OnEnd implements sdktrace.SpanProcessor.
func (c *spanCounter) OnEnd(s sdktrace.ReadOnlySpan) {
	if s.SpanContext().IsSampled() {
		c.spans.Inc()
	}
	c.SpanProcessor.OnEnd(s)
}
