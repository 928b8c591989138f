package actor

import (
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"catbird/conversation"
	"catbird/persistence"
)

// Events on the span of a request show how much time it spent in the mailbox and
// in the database. An append has no span of its own, because it serves many
// requests.
const (
	eventDequeued     = "taken from the mailbox"
	eventAppendSent   = "append sent"
	eventAppendResult = "append answered"
)

// addEvent adds an event with the same attributes to the spans of all messages.
func addEvent(messages []*message, event string, attributes ...attribute.KeyValue) {
	for _, m := range messages {
		if m.span != nil {
			m.span.AddEvent(event, trace.WithAttributes(attributes...))
		}
	}
}

func traceDequeued(messages []*message) {
	for _, m := range messages {
		if m.span != nil {
			m.span.AddEvent(eventDequeued, trace.WithAttributes(
				attribute.Int("catbird.batch", len(messages)),
				attribute.Float64("catbird.waited_seconds", time.Since(m.sent).Seconds()),
			))
		}
	}
}

func traceAppendSent(messages []*message, w *conversation.WriteBatch) {
	rows, size := w.Size()
	addEvent(messages, eventAppendSent,
		attribute.Int("catbird.changes", len(w.IDs)), attribute.Int("catbird.rows", rows), attribute.Int("catbird.bytes", size))
}

func traceAppendResult(messages []*message, result persistence.AppendOutcome, err error) {
	label := appendLabel(result)
	if err != nil {
		label = "error"
	}
	addEvent(messages, eventAppendResult, attribute.String("catbird.outcome", label))
}
