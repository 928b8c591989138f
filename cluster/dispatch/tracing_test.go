package dispatch_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"

	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"catbird/cluster/dispatch"
	"catbird/cluster/transport"
	"catbird/conversation"
	"catbird/server/telemetry"
	"catbird/test/fakestore"
)

type idKey struct{}

// startTracedNode starts a node with request ids, whose spans go to the returned exporter.
func (tc *testCluster) startTracedNode(name string, s nodeOptions) (*node, *tracetest.InMemoryExporter) {
	spans := tracetest.NewInMemoryExporter()
	provider := sdktrace.NewTracerProvider(sdktrace.WithSyncer(spans))
	s.configure = func(c *dispatch.Config) {
		c.TracerProvider = provider
		c.RequestContext = func(ctx context.Context) (string, string) {
			id, _ := ctx.Value(idKey{}).(string)
			return id, telemetry.Traceparent(ctx)
		}
	}
	return tc.startNode(name, s), spans
}

// clientContext returns the context of a client's request with an id and a trace.
func clientContext(t testing.TB) (context.Context, trace.SpanContext) {
	t.Helper()
	ctx := propagation.TraceContext{}.Extract(context.WithValue(t.Context(), idKey{}, "r-1"),
		propagation.MapCarrier{"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"})
	return ctx, trace.SpanContextFromContext(ctx)
}

// spanSummary is the part of a span that the tests compare.
type spanSummary struct {
	name, outcome, peer string
	failed              bool
}

func summarizeSpans(spans *tracetest.InMemoryExporter) (out []spanSummary) {
	for _, s := range spans.GetSpans() {
		out = append(out, spanSummary{s.Name, attributeOf(s, "catbird.outcome"), attributeOf(s, "catbird.peer"), s.Status.Code == codes.Error})
	}
	return out
}

func attributeOf(s tracetest.SpanStub, key string) string {
	for _, kv := range s.Attributes {
		if string(kv.Key) == key {
			return kv.Value.String()
		}
	}
	return ""
}

// A request that runs on another node has one trace, and one request id in the logs of
// both nodes.
func TestTraceCrossesNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, spansA := tc.startTracedNode("a", nodeOptions{flags: actorsOn})
		b, spansB := tc.startTracedNode("b", nodeOptions{flags: actorsOn})
		tc.setOwner(convo, "b")
		ctx, client := clientContext(t)
		if _, err := a.dispatcher.Execute(ctx, request(convo, alice, send(0))); err != nil {
			t.Fatal(err)
		}
		if _, err := a.dispatcher.Epoch(ctx, convo, alice); err != nil {
			t.Fatal(err)
		}
		here, there := spansA.GetSpans(), spansB.GetSpans()
		if len(here) != 2 || len(there) != 4 {
			t.Fatalf("%d spans here and %d there, want 2 and 4", len(here), len(there))
		}
		actor, serve, load, serveEpoch := there[0], there[1], there[2], there[3]
		for _, p := range []struct {
			what          string
			child, parent trace.SpanContext
		}{
			{"call", here[0].Parent, client},
			{"request on the owner", serve.Parent, here[0].SpanContext},
			{"actor", actor.Parent, serve.SpanContext},
			{"call for the epoch", here[1].Parent, client},
			{"epoch on the owner", serveEpoch.Parent, here[1].SpanContext},
			{"load", load.Parent, serveEpoch.SpanContext},
		} {
			if p.child.SpanID() != p.parent.SpanID() || p.child.TraceID() != client.TraceID() {
				t.Errorf("%s has the parent %v, want %v", p.what, p.child.SpanID(), p.parent.SpanID())
			}
		}
		if !serve.Parent.IsRemote() || serve.SpanKind != trace.SpanKindServer || here[0].SpanKind != trace.SpanKindClient {
			t.Errorf("kinds %v and %v, the parent is remote: %v", here[0].SpanKind, serve.SpanKind, serve.Parent.IsRemote())
		}
		for key, want := range map[string]string{
			"catbird.convo": convo, "catbird.op": "send_message", "catbird.outcome": "served", "catbird.request_id": "r-1",
		} {
			if got := attributeOf(serve, key); got != want {
				t.Errorf("%s on b is %q, want %q", key, got, want)
			}
		}
		if got := attributeOf(here[0], "catbird.peer"); got != "b" {
			t.Errorf("called %q, want b", got)
		}
		if n := b.logs.count(`msg="Using actor system for send_message" component=delivery convo=c0ffee request_id=r-1`); n != 1 {
			t.Errorf("b has logged %d lines with the request id, want 1", n)
		}
		if n := a.logs.count(`msg="Using actor system for get_epoch" component=delivery convo=c0ffee request_id=r-1`); n != 1 {
			t.Errorf("a has logged %d lines with the request id, want 1", n)
		}
	})
}

// Each try has a span with its outcome. Only failures have the status Error.
func TestSpansOfAttempts(t *testing.T) {
	callSpan := func(outcome string, failed bool) spanSummary {
		return spanSummary{"delivery.ask", outcome, "b", failed}
	}
	served := spanSummary{"delivery.actor", "served", "", false}
	for _, tt := range []struct {
		name    string
		flags   dispatch.Flags
		prepare func(tc *testCluster, b *node)
		command conversation.Command
		want    []spanSummary // the first spans
	}{
		{"here", actorsOn, func(tc *testCluster, _ *node) { tc.setOwner(convo, "a") }, send(0), []spanSummary{served}},
		{"direct", actorsOff, func(*testCluster, *node) {}, send(0), []spanSummary{{"delivery.direct", "served", "", false}}},
		{"not a member", actorsOff, func(tc *testCluster, _ *node) { tc.setOwner(convo, "a") }, conversation.Leave{Target: carol}, []spanSummary{{"delivery.direct", "TargetNotMember", "", false}}},
		{"not the owner", actorsOn, func(_ *testCluster, b *node) { b.draining.Store(true) }, send(0), []spanSummary{callSpan("not_mine", false), served}},
		{"unreachable", actorsOn, func(tc *testCluster, _ *node) { tc.setLink("a", "b", linkDown) }, send(0), []spanSummary{callSpan("unreachable", true), served}},
		{"busy", actorsOn, func(tc *testCluster, _ *node) { tc.setLink("a", "b", linkBusy) }, send(0), []spanSummary{callSpan("busy", false)}},
		{"lost", actorsOn, func(tc *testCluster, _ *node) { tc.setLink("a", "b", linkRequestLost) }, send(0), []spanSummary{callSpan("lost", true)}},
		{"refused", actorsOn, func(*testCluster, *node) {}, send(3), []spanSummary{callSpan("EpochMismatch", false)}},
		{
			"held", actorsOff,
			func(_ *testCluster, b *node) { b.do(request(convo, alice, send(0))) },
			send(0),
			[]spanSummary{{"delivery.direct", "not_mine", "", false}, callSpan("served", false)},
		},
		{
			"no database", actorsOff,
			func(tc *testCluster, _ *node) {
				tc.store.FailAlways(fakestore.ExecuteDirect, fakestore.Fault{Kind: fakestore.Refused})
			},
			send(0),
			[]spanSummary{{"delivery.direct", "Unavailable", "", true}},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tc := newCluster(t)
				a, spans := tc.startTracedNode("a", nodeOptions{flags: tt.flags})
				b := tc.startNode("b", nodeOptions{flags: actorsOn})
				tc.setOwner(convo, "b")
				tt.prepare(tc, b)
				_, err := a.try(request(convo, alice, tt.command))
				got := summarizeSpans(spans)
				if len(got) < len(tt.want) || !slices.Equal(got[:len(tt.want)], tt.want) {
					t.Errorf("attempts %+v (error %v), want %+v", got, err, tt.want)
				}
				tc.store.SetFaults(nil)
			})
		})
	}
}

// A request without a trace starts a new one. If the caller does not record its trace, the
// called node does not either.
func TestServeWithoutATrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		b, spans := tc.startTracedNode("b", nodeOptions{flags: actorsOn})
		req := transport.Request{Convo: convo, Caller: alice}
		if resp := b.dispatcher.Serve(t.Context(), req); resp.Status != transport.Served {
			t.Fatalf("response %+v, want Served", resp)
		}
		got := spans.GetSpans()
		if len(got) != 2 || got[1].Name != "delivery.serve" || got[1].Parent.IsValid() {
			t.Errorf("spans %+v", got)
		}
		spans.Reset()
		req.Traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00"
		if resp := b.dispatcher.Serve(t.Context(), req); resp.Status != transport.Served {
			t.Fatalf("response %+v, want Served", resp)
		}
		if resp := b.dispatcher.Serve(t.Context(), transport.Request{Offer: []string{convo}}); resp.Status != transport.Served {
			t.Fatalf("response %+v, want Served", resp)
		}
		if n := len(spans.GetSpans()); n != 0 {
			t.Errorf("%d spans, want none", n)
		}
	})
}

// A failed request from another node is logged with the request id.
func TestFailureIsLoggedWithTheRequestID(t *testing.T) {
	logs := &logBuffer{}
	_, actors := newScriptedDispatcher(errors.New("odd"))
	s := dispatch.New(dispatch.Config{
		Policy: conversation.DefaultPolicy(), Flags: actorsOn, Logger: slog.New(slog.NewTextHandler(logs, nil)), Session: func() string { return "s" },
	})
	s.SetActors(actors)
	resp := s.Serve(t.Context(), transport.Request{Change: request(convo, alice, send(0)), MustServe: true, RequestID: "r-7"})
	if resp.Status != transport.Refused || resp.Refusal.Code != conversation.InternalServerError {
		t.Fatalf("response %+v, want InternalServerError", resp)
	}
	if logs.count(`msg="request of another node failed"`) != 1 || logs.count("request_id=r-7") != 2 {
		t.Errorf("logged: %s", logs.b.String())
	}
}

// Reading the epoch from memory does not allocate, with and without tracing.
func TestEpochFromMemoryDoesNotAllocate(t *testing.T) {
	tc := newCluster(t)
	plain := tc.startNode("a", nodeOptions{flags: actorsOn, noNetwork: true, quiet: true})
	traced, spans := tc.startTracedNode("b", nodeOptions{flags: actorsOn, noNetwork: true, quiet: true})
	ctx, _ := clientContext(t)
	for _, n := range []*node{plain, traced} {
		if err := n.reg.ReleaseClaim(ctx, convo); err != nil {
			t.Fatal(err)
		}
		if err := n.reg.Load(ctx, convo); err != nil {
			t.Fatal(err)
		}
		allocs := testing.AllocsPerRun(1000, func() {
			if epoch, err := n.dispatcher.Epoch(ctx, convo, alice); err != nil || epoch != 0 {
				t.Errorf("Epoch = %d, %v; want 0", epoch, err)
			}
			if _, ok := n.dispatcher.TryEpoch(convo, alice); !ok {
				t.Error("not answered from memory")
			}
		})
		if allocs != 0 {
			t.Errorf("%s allocates %v times", n.name, allocs)
		}
		if err := n.reg.ReleaseClaim(ctx, convo); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(spans.GetSpans()); n != 0 {
		t.Errorf("%d spans for reads from memory, want none", n)
	}
}
