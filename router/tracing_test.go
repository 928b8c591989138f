package router

import (
	"context"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"catbird/conversation"
)

// newTracedEnv returns an env and the spans that its router records.
func newTracedEnv(t testing.TB, configure func(*Config)) (*env, *tracetest.InMemoryExporter) {
	t.Helper()
	spans := tracetest.NewInMemoryExporter()
	provider := sdktrace.NewTracerProvider(sdktrace.WithSyncer(spans))
	t.Cleanup(func() {
		if err := provider.Shutdown(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	return newBareEnv(t, func(c *Config) {
		c.TracerProvider = provider
		if configure != nil {
			configure(c)
		}
	}), spans
}

// onlySpan returns the only recorded span.
func onlySpan(t testing.TB, spans *tracetest.InMemoryExporter) tracetest.SpanStub {
	t.Helper()
	got := spans.GetSpans()
	if len(got) != 1 {
		t.Fatalf("%d spans, want 1", len(got))
	}
	return got[0]
}

func attributesOf(s tracetest.SpanStub) map[string]string {
	out := map[string]string{}
	for _, kv := range s.Attributes {
		out[string(kv.Key)] = kv.Value.String()
	}
	return out
}

// The id in the response is the one that the dispatcher finds in its context.
func TestRequestIDInContext(t *testing.T) {
	t.Parallel()
	if id := RequestID(t.Context()); id != "" {
		t.Errorf("a context without a request has the id %q", id)
	}
	for name, create := range map[string]func(t testing.TB, configure func(*Config)) *env{
		"untraced": newBareEnv,
		"traced":   func(t testing.TB, configure func(*Config)) *env { e, _ := newTracedEnv(t, configure); return e },
	} {
		t.Run(name, func(t *testing.T) {
			var seen []string
			e := create(t, func(c *Config) {
				c.Dispatcher = fakeDispatcher{
					epoch: func(ctx context.Context, _, _ string) (int64, error) {
						seen = append(seen, RequestID(ctx))
						return 7, nil
					},
					execute: func(ctx context.Context, r *conversation.Request) (conversation.Result, error) {
						seen = append(seen, RequestID(ctx))
						return conversation.Result{ID: r.ID}, nil
					},
				}
			})
			var ids []string
			for _, r := range []*http.Request{
				newRequest("GET", epochPath, ""), newRequest("POST", "/xrpc/"+Prefix+"sendMessage", sendBody(10)), newRequest("GET", epochPath, ""),
			} {
				if len(ids) == 2 {
					r.Header.Set("X-Request-Id", "mine")
				}
				ids = append(ids, e.serve(withToken(alice, r)).want(t, "").header.Get("X-Request-Id"))
			}
			if !slices.Equal(seen, ids) || ids[2] != "mine" {
				t.Errorf("clients got %q, the dispatcher %q", ids, seen)
			}
		})
	}
}

const parentHeader = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

func TestSpanOfARequest(t *testing.T) {
	t.Parallel()
	const secretText = "eyJhbGciOi" // tokens start like this
	e, spans := newTracedEnv(t, func(c *Config) { c.Verifier = newVerifier(t, noAccessTokens{}) })
	r := withServiceToken(alice, newRequest("POST", "/xrpc/"+Prefix+"sendMessage", sendBody(64)))
	r.Header.Set("Traceparent", parentHeader)
	r.Header.Set("X-Request-Id", "r-1")
	e.serve(r).want(t, "")
	s := onlySpan(t, spans)
	if s.Name != Prefix+"sendMessage" || s.SpanKind != trace.SpanKindServer || s.Status.Code != codes.Unset {
		t.Errorf("span %q of kind %v with status %v", s.Name, s.SpanKind, s.Status)
	}
	if s.Parent.TraceID().String()+s.Parent.SpanID().String() != "0af7651916cd43dd8448eb211c80319cb7ad6b7169203331" || !s.Parent.IsRemote() {
		t.Errorf("the parent is %v, want the client's span", s.Parent)
	}
	got := attributesOf(s)
	want := map[string]string{
		"http.request.method": "POST", "http.response.status_code": "200", "catbird.op": "send_message",
		"catbird.convo": group, "catbird.request_id": "r-1",
	}
	if !maps.Equal(got, want) {
		t.Errorf("attributes %v, want %v", got, want) // and no others: no caller, token or ciphertext
	}
	if line := e.logs.lines(t, "request")[0]; line["trace_id"] != "0af7651916cd43dd8448eb211c80319c" {
		t.Errorf("the trace id is not in the log: %v", line)
	}
	for _, v := range got {
		if strings.Contains(v, secretText) {
			t.Errorf("the span contains a token: %s", v)
		}
	}
}

func TestSpanOfAnError(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		path   string
		err    error
		span   string
		status codes.Code
		want   map[string]string
	}{
		{
			"rejected", epochPath, conversation.NewError(conversation.NotMember, "no"), Prefix + "getEpoch", codes.Unset,
			map[string]string{"http.response.status_code": "403", "error.type": "NotMember", "catbird.convo": group, "catbird.op": "get_epoch"},
		},
		{
			"overloaded", epochPath, conversation.NewError(conversation.Overloaded, "no"), Prefix + "getEpoch", codes.Error,
			map[string]string{"http.response.status_code": "503", "error.type": "Overloaded", "catbird.convo": group, "catbird.op": "get_epoch"},
		},
		{
			"malformed id", "/xrpc/" + Prefix + "getEpoch?convoId=%20", nil, Prefix + "getEpoch", codes.Unset,
			map[string]string{"http.response.status_code": "400", "error.type": "InvalidRequest", "catbird.op": "get_epoch"},
		},
		{
			"unknown method", "/xrpc/x.y", nil, "unknown method", codes.Unset,
			map[string]string{"http.response.status_code": "404", "error.type": "MethodNotFound", "catbird.op": "unknown"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			e, spans := newTracedEnv(t, func(c *Config) { c.Dispatcher = failingDispatcher(tt.err) })
			a := e.serve(withToken(alice, newRequest("GET", tt.path, "")))
			s := onlySpan(t, spans)
			got := attributesOf(s)
			tt.want["http.request.method"], tt.want["catbird.request_id"] = "GET", a.header.Get("X-Request-Id")
			if s.Name != tt.span || s.Status.Code != tt.status || !maps.Equal(got, tt.want) {
				t.Errorf("span %q with status %v: %v, want %q, %v: %v", s.Name, s.Status.Code, got, tt.span, tt.status, tt.want)
			}
			if s.Parent.IsValid() {
				t.Errorf("the parent is %v, want none", s.Parent)
			}
		})
	}
}

func TestSpanOfAPanic(t *testing.T) {
	t.Parallel()
	e, spans := newTracedEnv(t, func(c *Config) {
		c.Dispatcher = fakeDispatcher{epoch: func(context.Context, string, string) (int64, error) { panic("bug") }}
	})
	e.serve(withToken(alice, newRequest("GET", epochPath, "")))
	if s := onlySpan(t, spans); s.Status.Code != codes.Error || attributesOf(s)["http.response.status_code"] != "500" {
		t.Errorf("status %v, attributes %v", s.Status, attributesOf(s))
	}
}

// If the client's trace is not sampled, no span is recorded, but the trace context is still
// passed on.
func TestUnsampledTraces(t *testing.T) {
	t.Parallel()
	var passedOn trace.SpanContext
	e, spans := newTracedEnv(t, func(c *Config) {
		c.Dispatcher = fakeDispatcher{epoch: func(ctx context.Context, _, _ string) (int64, error) {
			passedOn = trace.SpanContextFromContext(ctx)
			return 7, nil
		}}
	})
	r := withToken(alice, newRequest("GET", epochPath, ""))
	r.Header.Set("Traceparent", strings.TrimSuffix(parentHeader, "1")+"0")
	e.serve(r).want(t, "")
	if n := len(spans.GetSpans()); n != 0 {
		t.Errorf("%d spans were recorded, want 0", n)
	}
	if passedOn.TraceID().String() != "0af7651916cd43dd8448eb211c80319c" || passedOn.IsSampled() {
		t.Errorf("the dispatcher got trace %v, sampled: %v", passedOn.TraceID(), passedOn.IsSampled())
	}
	if _, present := e.logs.lines(t, "request")[0]["trace_id"]; present {
		t.Error("the log contains the id of a trace that is not recorded")
	}
}

// Without tracing, neither spans nor the request id in the context cost allocations.
func TestAllocationsWithoutTracing(t *testing.T) {
	e := newBareEnv(t, func(c *Config) {
		c.Logger = slog.New(slog.DiscardHandler)
		c.Dispatcher = fakeDispatcher{epoch: func(ctx context.Context, _, _ string) (int64, error) {
			if RequestID(ctx) == "" {
				t.Error("the request has no id")
			}
			return 7, nil
		}}
	})
	w := discardResponse{http.Header{}}
	r := withToken(alice, httptest.NewRequest("GET", epochPath, nil))
	r.Header.Set("Traceparent", parentHeader)
	if got := testing.AllocsPerRun(1000, func() { e.rt.ServeHTTP(w, r) }); got > getEpochAllocs {
		t.Errorf("getEpoch allocates %v times, want %d", got, getEpochAllocs)
	}
}
