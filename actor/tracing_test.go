package actor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"catbird/conversation"
	"catbird/test/fakestore"
)

// eventsOf returns the events of a span with their attributes, in order.
func eventsOf(s tracetest.SpanStub) (out []string) {
	for _, e := range s.Events {
		text := e.Name
		for _, kv := range e.Attributes {
			if kv.Key != "catbird.bytes" {
				text += fmt.Sprintf(" %s=%s", kv.Key, kv.Value.String())
			}
		}
		out = append(out, text)
	}
	return out
}

// The span of a request shows how long it waited, the size of its batch, and the result
// of the append.
func TestSpansShowBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spans := tracetest.NewInMemoryExporter()
		tracer := sdktrace.NewTracerProvider(sdktrace.WithSyncer(spans)).Tracer("test")
		h := newHarness(t, func(c *Config) { c.Traced = true })
		h.do(newSends(1, 0)[0])

		release := h.holdAppend()
		var calls []*call
		startTraced := func(name string, c conversation.Command) {
			ctx, span := tracer.Start(t.Context(), name)
			one := h.startWith(ctx, request(convo, alice, c))
			calls = append(calls, one...)
			go func() {
				<-one[0].wait
				span.End()
			}()
		}
		startTraced("first", send(0, "x"))
		startTraced("second", send(0, "x"))
		startTraced("refused", send(7, "x"))
		calls = append(calls, h.start(newSends(1, 0)...)...) // not traced
		advance(time.Second)
		release()
		synctest.Wait()
		checkCode(t, calls[2].err, conversation.EpochMismatch)
		h.checkOK(slices.Delete(calls, 2, 3))

		want := map[string][]string{
			"first": {
				"taken from the mailbox catbird.batch=1 catbird.waited_seconds=0",
				"append sent catbird.changes=1 catbird.rows=1", "append answered catbird.outcome=appended",
			},
			"second": {
				"taken from the mailbox catbird.batch=3 catbird.waited_seconds=1",
				"append sent catbird.changes=2 catbird.rows=2", "append answered catbird.outcome=appended",
			},
			"refused": { // answered together with the others
				"taken from the mailbox catbird.batch=3 catbird.waited_seconds=1",
				"append sent catbird.changes=2 catbird.rows=2", "append answered catbird.outcome=appended",
			},
		}
		for _, s := range spans.GetSpans() {
			if got := eventsOf(s); !slices.Equal(got, want[s.Name]) {
				t.Errorf("%s: events %q, want %q", s.Name, got, want[s.Name])
			}
			delete(want, s.Name)
		}
		if len(want) > 0 {
			t.Errorf("not ended: %v", want)
		}
	})
}

// If a request is canceled, its span may end while the actor still processes it.
func TestSpanThatEndsBeforeTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spans := tracetest.NewInMemoryExporter()
		tracer := sdktrace.NewTracerProvider(sdktrace.WithSyncer(spans)).Tracer("test")
		h := newHarness(t, func(c *Config) { c.Traced = true })
		h.store.FailAlways(fakestore.Append, fakestore.Fault{Before: time.Second})
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		ctx, span := tracer.Start(ctx, "impatient")
		c := h.startWith(ctx, newSends(1, 0)...)[0]
		<-c.wait
		span.End()
		if !errors.Is(c.err, context.DeadlineExceeded) {
			t.Errorf("error %v", c.err)
		}
		advance(2 * time.Second)
		h.checkStoredOnce([]*call{c})
		if got := eventsOf(spans.GetSpans()[0]); len(got) != 2 {
			t.Errorf("events %q", got)
		}
	})
}

// Without tracing, Execute does not search the context for a span.
func TestUntracedRequestsReadNoSpan(t *testing.T) {
	h := newHarness(t, nil)
	ctx := &recordingContext{Context: t.Context()}
	if _, err := h.reg.Execute(ctx, newSends(1, 0)[0]); err != nil {
		t.Fatal(err)
	}
	if ctx.valueCalled {
		t.Error("the request's context was searched")
	}
}

// recordingContext records whether Value was called.
type recordingContext struct {
	context.Context
	valueCalled bool
}

func (c *recordingContext) Value(key any) any {
	c.valueCalled = true
	return c.Context.Value(key)
}
