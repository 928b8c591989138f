package router

import (
	"context"
	"net/http"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"catbird/internal/stage"
)

// requestContext is the root of a request's context. It carries the request's id, span and
// stages. It is part of [request], so passing them on needs no extra allocation.
type requestContext struct {
	context.Context
	id     string
	span   trace.Span // nil: no tracing
	stages stage.Timer
}

type requestContextKey struct{}

// Value implements context.Context.
func (c *requestContext) Value(key any) any {
	switch key {
	case requestContextKey{}:
		return c
	case stage.Key{}:
		return &c.stages
	}
	return c.Context.Value(key)
}

// RequestID returns the id of the request that ctx belongs to, or "". It is the id in
// the response's X-Request-Id header and in the log.
func RequestID(ctx context.Context) string {
	if c, ok := ctx.Value(requestContextKey{}).(*requestContext); ok {
		return c.id
	}
	return ""
}

// startTracing assigns the request's id and starts its span, as a child of the span in
// the client's traceparent header.
func (rt *Router) startTracing(r *request) {
	r.tracing = requestContext{Context: r.http.Context(), id: rt.requestIDs.forRequest(r.http.Header)}
	r.tracing.stages.Enter(stage.Admission)
	if rt.tracer == nil {
		return
	}
	name := "unknown method"
	if r.endpoint.nsid != "" {
		name = r.endpoint.nsid
	}
	ctx := propagation.TraceContext{}.Extract(r.tracing.Context, propagation.HeaderCarrier(r.http.Header))
	r.tracing.Context, r.tracing.span = rt.tracer.Start(ctx, name, trace.WithSpanKind(trace.SpanKindServer), trace.WithAttributes(
		attribute.String("http.request.method", knownMethod(r.http.Method)),
		attribute.String("catbird.op", string(r.endpoint.op)), attribute.String("catbird.request_id", r.tracing.id),
	))
}

// knownMethod returns an HTTP method that is safe to use in telemetry: clients can send
// any text as a method.
func knownMethod(method string) string {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions:
		return method
	default:
		return "_OTHER"
	}
}

// endSpan records the result in the request's span. For privacy, spans contain neither
// the caller nor any content.
func (r *request) endSpan() {
	span := r.tracing.span
	if span == nil {
		return
	}
	defer span.End()
	if !span.IsRecording() {
		return
	}
	span.SetAttributes(attribute.Int("http.response.status_code", r.status))
	if r.convo != "" {
		span.SetAttributes(attribute.String("catbird.convo", r.convo))
	}
	if r.err != nil {
		span.SetAttributes(attribute.String("error.type", string(r.code)))
	}
	if r.status >= http.StatusInternalServerError {
		span.SetStatus(codes.Error, string(r.code))
	}
}

// traceID returns the id of the request's trace, "" if the trace is not recorded.
func (r *request) traceID() string {
	if r.tracing.span == nil || !r.tracing.span.IsRecording() {
		return ""
	}
	return r.tracing.span.SpanContext().TraceID().String()
}
