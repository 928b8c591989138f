package dispatch

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"catbird/cluster/transport"
	"catbird/conversation"
	"catbird/persistence"
)

// The names of the spans. Each try of a request has one, and so does each request from another
// node.
const (
	spanActor  = "delivery.actor"  // through an actor on this node
	spanDirect = "delivery.direct" // directly on the database
	spanCall   = "delivery.ask"    // a call to another node
	spanServe  = "delivery.serve"  // a request from another node
)

var noSpan trace.Span = noop.Span{}

// span starts a span about a conversation. Without tracing it does nothing.
func (d *Dispatcher) span(ctx context.Context, name string, kind trace.SpanKind, op conversation.Op, convo string) (context.Context, trace.Span) {
	if d.tracer == nil {
		return ctx, noSpan
	}
	return d.tracer.Start(ctx, name, trace.WithSpanKind(kind), trace.WithAttributes(
		attribute.String("catbird.op", string(op)), attribute.String("catbird.convo", convo),
	))
}

// serveSpan starts the span for a request from another node, as a child of that node's span, and
// stores the id of the client's request in the context.
func (d *Dispatcher) serveSpan(ctx context.Context, r *transport.Request) (context.Context, trace.Span) {
	if r.RequestID != "" {
		ctx = context.WithValue(ctx, requestIDKey{}, r.RequestID)
	}
	if d.tracer == nil || len(r.Offer) > 0 || len(r.Preload) > 0 { // handoffs do not belong to a request
		return ctx, noSpan
	}
	op := conversation.OpGetEpoch
	if r.Change != nil {
		op = r.Change.Command.Op()
	}
	ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": r.Traceparent})
	ctx, span := d.span(ctx, spanServe, trace.SpanKindServer, op, r.ConvoID())
	if r.RequestID != "" && span.IsRecording() {
		span.SetAttributes(attribute.String("catbird.request_id", r.RequestID))
	}
	return ctx, span
}

// endSpan ends the span of a try on this node.
func endSpan(span trace.Span, err error) {
	if !span.IsRecording() {
		span.End()
		return
	}
	resp, unknown := responseFor(err)
	switch {
	case unknown:
		resp = transport.Response{Status: transport.Refused, Refusal: errOutcomeUnknown}
	case resp.Status == transport.Refused && resp.Refusal == nil:
		if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
			endSpanWithOutcome(span, "given_up", false)
			return
		}
		resp.Refusal = conversation.NewError(conversation.InternalServerError, "")
	}
	endSpanWithResponse(span, &resp)
}

// endCallSpan ends the span of a call to another node.
func endCallSpan(span trace.Span, node string, r *transport.Response, err error) {
	if span.IsRecording() {
		span.SetAttributes(attribute.String("catbird.peer", node))
	}
	switch {
	case err == nil:
		endSpanWithResponse(span, r)
	case errors.Is(err, transport.ErrBusy):
		endSpanWithOutcome(span, "busy", false)
	case errors.Is(err, persistence.ErrOutcomeUnknown):
		endSpanWithOutcome(span, "lost", true)
	default:
		endSpanWithOutcome(span, "unreachable", true)
	}
}

// endSpanWithResponse ends a span with the outcome of a response.
func endSpanWithResponse(span trace.Span, r *transport.Response) {
	if r.Status != transport.Refused {
		endSpanWithOutcome(span, r.Status.String(), false)
		return
	}
	code := r.Refusal.Code
	endSpanWithOutcome(span, string(code), code == conversation.OutcomeUnknown || code == conversation.Unavailable || code == conversation.InternalServerError)
}

func endSpanWithOutcome(span trace.Span, outcome string, failed bool) {
	defer span.End()
	if !span.IsRecording() {
		return
	}
	span.SetAttributes(attribute.String("catbird.outcome", outcome))
	if failed {
		span.SetStatus(codes.Error, outcome)
	}
}
