package transport

import (
	"bytes"
	"context"
	"errors"
	"io"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"catbird/conversation"
	"catbird/persistence"
)

// During a graceful shutdown under load, the node responds to every request that it has received.
// All other calls fail with ErrUnreachable.
func TestStopUnderLoadLosesNothing(t *testing.T) {
	const workers = 50
	for range 3 {
		var l requestLog
		n := startNode(t, l.handler(), nil)
		c := newTestClient(t, nil)
		var answered, refused atomic.Int64
		var wg sync.WaitGroup
		for worker := range workers {
			wg.Go(func() {
				for i := 0; ; i++ {
					id := strconv.Itoa(worker) + "-" + strconv.Itoa(i)
					size := 100
					if i%20 == 10 {
						size = 2 * largeRequest
					}
					_, err := c.Call(testContext(t), "b", n.address, newSendRequest(id, size))
					switch {
					case err == nil:
						answered.Add(1)
						continue
					case !errors.Is(err, ErrUnreachable):
						t.Errorf("change %s: %v", id, err)
					case l.has(id):
						t.Errorf("change %s was served, but its caller received %v", id, err)
					}
					refused.Add(1)
					return
				}
			})
		}
		for answered.Load() < 500 {
			if _, err := c.Call(testContext(t), "b", n.address, newEpochRequest("1")); err != nil {
				t.Fatal(err)
			}
		}
		if err := n.server.Stop(testContext(t)); err != nil {
			t.Errorf("stopping: %v", err)
		}
		wg.Wait()
		if refused.Load() != workers {
			t.Errorf("%d of %d workers were refused in the end", refused.Load(), workers)
		}
	}
}

func TestStopDeliversResponsesInProgress(t *testing.T) {
	const calls = 200
	begun, release := make(chan struct{}, calls), make(chan struct{})
	n := startNode(t, &fakeHandler{serve: func(_ context.Context, r Request) Response {
		begun <- struct{}{}
		<-release
		return served(r)
	}}, nil)
	c := newTestClient(t, nil)
	results := make(chan error, calls)
	for i := range calls {
		go func() {
			_, err := c.Call(testContext(t), "b", n.address, newSendRequest(strconv.Itoa(i), 1))
			results <- err
		}()
	}
	for range calls {
		<-begun
	}
	stopped := make(chan error, 1)
	go func() { stopped <- n.server.Stop(testContext(t)) }()
	for { // until the node accepts no more
		_, err := c.Call(testContext(t), "b", n.address, newEpochRequest("1"))
		if errors.Is(err, ErrUnreachable) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	select {
	case err := <-stopped:
		t.Fatalf("stopped with requests in progress: %v", err)
	default:
	}
	close(release)
	for range calls {
		if err := <-results; err != nil {
			t.Errorf("request in progress: %v", err)
		}
	}
	if err := <-stopped; err != nil {
		t.Errorf("stopping: %v", err)
	}
	if err := n.server.Stop(testContext(t)); err != nil {
		t.Errorf("stopping again: %v", err)
	}
}

func TestStopAbortsRequestsAtItsDeadline(t *testing.T) {
	begun, ended := make(chan struct{}), make(chan error, 1)
	n := startNode(t, &fakeHandler{serve: func(ctx context.Context, r Request) Response {
		close(begun)
		<-ctx.Done()
		ended <- context.Cause(ctx)
		return served(r)
	}}, nil)
	c := newTestClient(t, nil)
	result := make(chan error, 1)
	go func() {
		_, err := c.Call(testContext(t), "b", n.address, newSendRequest("1", 1))
		result <- err
	}()
	<-begun
	ctx, cancel := context.WithTimeout(testContext(t), 20*time.Millisecond)
	defer cancel()
	if err := n.server.Stop(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("stopping: %v, want %v", err, context.DeadlineExceeded)
	}
	if err := <-ended; !errors.Is(err, errStopping) {
		t.Errorf("the handler's context ended with %v, want %v", err, errStopping)
	}
	if err := <-result; !errors.Is(err, persistence.ErrOutcomeUnknown) {
		t.Errorf("request in progress: %v, want %v", err, persistence.ErrOutcomeUnknown)
	}
}

func TestPanicFailsOneRequest(t *testing.T) {
	n := startNode(t, &fakeHandler{
		serve:    func(context.Context, Request) Response { panic("a fault") },
		tryEpoch: func(string, string) (Response, bool) { return Response{}, false },
	}, nil)
	c := newTestClient(t, nil)
	for _, tt := range []struct {
		r    Request
		want conversation.Code
	}{
		{newSendRequest("1", 1), conversation.OutcomeUnknown}, // it may have been stored
		{newEpochRequest("1"), conversation.InternalServerError},
	} {
		r, err := c.Call(testContext(t), "b", n.address, tt.r)
		if err != nil || r.Status != Refused || r.Refusal.Code != tt.want {
			t.Errorf("got %+v, %v; want %s", r, err, tt.want)
		}
	}
}

func TestRequestsInProgressAreBoundedInBytes(t *testing.T) {
	begun, release := make(chan struct{}, 8), make(chan struct{})
	n := startNode(t, &fakeHandler{serve: func(_ context.Context, r Request) Response {
		begun <- struct{}{}
		<-release
		return served(r)
	}}, func(s *Server) { s.maxBytes = 300_000 })
	c := newTestClient(t, nil)
	results := make(chan error, 1)
	go func() {
		_, err := c.Call(testContext(t), "b", n.address, newSendRequest("first", 290_000))
		results <- err
	}()
	<-begun
	for _, size := range []int{12_000, 50_000, 200_000} {
		if _, err := c.Call(testContext(t), "b", n.address, newSendRequest("second", size)); !errors.Is(err, ErrBusy) {
			t.Errorf("%d bytes more: %v, want %v", size, err, ErrBusy)
		}
	}
	close(release)
	if err := <-results; err != nil {
		t.Errorf("the first: %v", err)
	}
	for range 3 { // nothing stays reserved
		if _, err := c.Call(testContext(t), "b", n.address, newSendRequest("third", 290_000)); err != nil {
			t.Errorf("when there is room again: %v", err)
		}
	}
	if left := n.server.bytes.Load(); left != 0 {
		t.Errorf("%d bytes stay reserved, want 0", left)
	}
}

func TestConnectionsAreBounded(t *testing.T) {
	n := startNode(t, &fakeHandler{}, func(s *Server) { s.maxConns = 1 })
	first, second := newTestClient(t, nil), newTestClient(t, nil)
	if _, err := first.Call(testContext(t), "b", n.address, newEpochRequest("1")); err != nil {
		t.Fatal(err)
	}
	if _, err := second.Call(testContext(t), "b", n.address, newEpochRequest("1")); !errors.Is(err, ErrUnreachable) {
		t.Errorf("a second connection: %v, want %v", err, ErrUnreachable)
	}
	if _, err := first.Call(testContext(t), "b", n.address, newEpochRequest("1")); err != nil {
		t.Errorf("the first one again: %v", err)
	}
}

// openStream opens a stream to which the test writes items itself.
func openStream(t *testing.T, n *testNode) *stream {
	t.Helper()
	c := newTestClient(t, nil)
	p := &peer{client: c, target: target{node: "b", address: n.address}, metrics: c.metrics.of("b")}
	s, err := p.open(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.closeWithError(errUnneeded) })
	return s
}

// write writes one item for each body, with ids from 1 on.
func write(t *testing.T, s *stream, kind itemKind, bodies ...any) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, body := range bodies {
		if err := s.appendLocked(kind, uint64(i+1), body); err != nil {
			t.Fatal(err)
		}
	}
	notify(s.wake)
}

func TestMalformedItemsEndTheStream(t *testing.T) {
	n := startNode(t, &fakeHandler{}, nil)
	for name, data := range map[string][]byte{
		"not CBOR":    {0xff},
		"not an item": {0x01},
		"oversized":   append([]byte{0x5a, 0x10, 0, 0, 0}, make([]byte, 4*maxItem)...),
	} {
		s := openStream(t, n)
		s.mu.Lock()
		s.out.Write(data)
		s.mu.Unlock()
		notify(s.wake)
		if item, err := s.items.next(); err == nil {
			t.Errorf("%s: got an item of kind %d", name, item.Kind)
		}
	}
}

func TestLargeRequestThatNeverArrives(t *testing.T) {
	n := startNode(t, &fakeHandler{}, nil)
	body, w := io.Pipe()
	s, failed := openStream(t, n), make(chan error)
	go func() {
		_, err := s.post(testContext(t), body, 1<<20)
		failed <- err
	}()
	if _, err := w.Write(make([]byte, 1<<19)); err != nil {
		t.Fatal(err)
	}
	for n.server.bytes.Load() == 0 { // until the node has begun to read it
		runtime.Gosched()
	}
	_ = w.Close()
	if err := <-failed; err == nil {
		t.Error("half of a request was answered")
	}
	n.kill() // waits for the request's end
	if left := n.server.bytes.Load(); left != 0 {
		t.Errorf("%d bytes stay reserved, want 0", left)
	}
}

// The node stops reading from a client that does not read its responses.
func TestClientThatDoesNotRead(t *testing.T) {
	n := startNode(t, &fakeHandler{tryEpoch: func(string, string) (Response, bool) {
		return Response{Status: Served, Accepted: []string{string(make([]byte, 100_000))}}, true
	}}, nil)
	c := openStream(t, n)
	write(t, c, itemRequest, slices.Repeat([]any{newRequestMessage(new(newEpochRequest("1")), 0)}, 1000)...)
	// The node continues only as fast as its responses are read.
	if _, err := io.CopyN(io.Discard, c.items.body, 1_000_000); err != nil {
		t.Fatal(err)
	}
	n.server.mu.Lock()
	defer n.server.mu.Unlock()
	for s := range n.server.conns {
		s.mu.Lock()
		if size := s.out.Len(); size > maxUnread+200_000 {
			t.Errorf("%d bytes of unread responses are kept, want at most %v", size, maxUnread+200_000)
		}
		s.mu.Unlock()
	}
}

func TestMetrics(t *testing.T) {
	reg := prometheus.NewPedanticRegistry()
	n := startNode(t, &fakeHandler{}, func(s *Server) { s.metrics = newServerMetrics(reg) })
	c := newTestClient(t, func(cfg *ClientConfig) { cfg.Registerer = reg })
	for _, r := range []Request{newEpochRequest("1"), newEpochRequest("1"), newSendRequest("1", 1)} {
		if _, err := c.Call(testContext(t), "b", n.address, r); err != nil {
			t.Fatal(err)
		}
	}
	m := c.metrics.of("b")
	got := []float64{
		testutil.ToFloat64(m.calls[0][0]), testutil.ToFloat64(m.calls[1][0]), testutil.ToFloat64(m.up),
		testutil.ToFloat64(n.server.metrics.requests[0][0]), testutil.ToFloat64(n.server.metrics.requests[1][0]),
		testutil.ToFloat64(n.server.metrics.connections), testutil.ToFloat64(n.server.metrics.inFlight),
	}
	if want := []float64{2, 1, 1, 2, 1, 1, 0}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if err := c.Close(testContext(t)); err != nil {
		t.Fatal(err)
	}
	if testutil.ToFloat64(m.sent) == 0 || testutil.ToFloat64(m.received) == 0 {
		t.Error("no bytes were counted")
	}
	if problems, err := testutil.GatherAndLint(reg); err != nil || len(problems) > 0 {
		t.Errorf("metrics: %v, %v", problems, err)
	}
}

func TestPeerLabelsAreBounded(t *testing.T) {
	m := newClientMetrics(nil)
	for i := range maxPeerLabels + 50 {
		m.of(strconv.Itoa(i))
	}
	if n := testutil.CollectAndCount(m.queued); n > maxPeerLabels+1 {
		t.Errorf("%d series, want at most %v", n, maxPeerLabels+1)
	}
	if m.of("one more") != m.of("and another") {
		t.Error("nodes beyond the limit have separate labels")
	}
}

// FuzzDecode checks that arbitrary input is decoded or rejected without a panic.
func FuzzDecode(f *testing.F) {
	for _, message := range []any{
		newRequestMessage(new(newSendRequest("1", 10)), time.Second), newRequestMessage(new(newEpochRequest("1")), 0),
		newResponseMessage(new(served(newSendRequest("1", 10)))), newResponseMessage(&Response{Status: NotOwner, Owner: persistence.Owner{Node: "c"}}),
	} {
		var b bytes.Buffer
		if err := encoding.MarshalToBuffer(message, &b); err != nil {
			f.Fatal(err)
		}
		f.Add(b.Bytes())
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		if r, _, err := decodeRequest(body); err == nil && r.Change != nil && r.Change.Command == nil {
			t.Errorf("decoded %+v", r)
		}
		if r, err := decodeResponse(body); err == nil && (r.Status < Served || r.Status == Refused && r.Refusal == nil) {
			t.Errorf("decoded %+v", r)
		}
	})
}
