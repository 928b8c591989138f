package transport

import (
	"bytes"
	"context"
	"errors"
	"net"
	"reflect"
	"strconv"
	"sync"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

func TestResponsesArriveUnchanged(t *testing.T) {
	responses := map[string]Response{
		"served":    served(newSendRequest("served", 1)),
		"refused":   {Status: Refused, Refusal: &conversation.Error{Code: conversation.EpochMismatch, Message: "m", Expected: 3, Current: 5}},
		"not owner": {Status: NotOwner, Owner: persistence.Owner{Node: "c", Address: "10.0.0.3:8081", Session: "s", Fence: 9}},
		"no owner":  {Status: NotOwner},
		"moving":    {Status: Moving},
	}
	n := startNode(t, &fakeHandler{
		serve:    func(_ context.Context, r Request) Response { return responses[r.ConvoID()] },
		tryEpoch: func(string, string) (Response, bool) { return Response{}, false },
	}, nil)
	c := newTestClient(t, nil)
	for name, want := range responses {
		change := newSendRequest(name, 10)
		change.Change.Convo = name
		for _, r := range []Request{change, newEpochRequest(name)} {
			got, err := c.Call(testContext(t), "b", n.address, r)
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %+v, %v; want %+v", name, got, err, want)
			}
		}
	}
}

func TestRequestsArriveUnchanged(t *testing.T) {
	expected := int64(0)
	big := bytes.Repeat([]byte("catbird "), conversation.MaxMessage/8)
	object := big[:conversation.MaxCommit]
	change := func(c conversation.Command) Request {
		return Request{
			MustServe: true, RequestID: "r", Traceparent: "t",
			Change: &conversation.Request{
				ID: "id", Convo: "00aa", Caller: "did:plc:alice", Key: "key", Digest: []byte{1}, Retry: true, Command: c,
			},
		}
	}
	got := make(chan Request, 1)
	n := startNode(t, &fakeHandler{serve: func(_ context.Context, r Request) Response {
		got <- r
		return served(r)
	}}, nil)
	c := newTestClient(t, nil)
	for name, r := range map[string]Request{
		"members": change(conversation.AddMembers{
			DIDs: []string{"did:plc:bob", "did:web:carol.example"}, Commit: object, Welcome: object,
			KeyPackages: []conversation.KeyPackageRef{{DID: "did:plc:bob", Hash: bytes.Repeat([]byte{9}, 32)}}, ExpectedEpoch: &expected,
		}),
		"no fields":      change(conversation.Leave{}),
		"replace":        change(conversation.Replace{NewConvo: "00bb"}),
		"leave":          change(conversation.Leave{Target: "did:plc:bob"}),
		"empty, not nil": change(conversation.Leave{Commit: []byte{}}),
		"commit":         change(conversation.Commit{Commit: []byte{1}, ExpectedEpoch: &expected}),
		"large message":  change(conversation.Send{Ciphertext: big, Epoch: 3, ClientID: "c", EmbedType: "t", EmbedURI: "u"}),
		"message":        change(conversation.Send{Ciphertext: big[:70_000]}),
		"offer":          {Offer: []string{"00aa", "00bb"}},
		"take":           {Preload: []string{"00aa", "00bb"}},
	} {
		if _, err := c.Call(testContext(t), "b", n.address, r); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if g := <-got; !reflect.DeepEqual(g, r) {
			t.Errorf("%s: the received request differs from the one sent", name)
		}
	}
}

// An epoch query of a recorded trace goes to Serve, which records a span.
func TestRecordedEpochQueryIsServed(t *testing.T) {
	const trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-"
	n := startNode(t, &fakeHandler{serve: func(context.Context, Request) Response { return Response{Status: Served, Epoch: 8} }}, nil)
	c := newTestClient(t, nil)
	for traceparent, want := range map[string]int64{
		"": 7, trace + "00": 7, trace + "02": 7, trace + "01": 8, trace + "03": 8, trace + "ff": 8, trace + "1": 7, "1": 7,
	} {
		r := newEpochRequest("00aa")
		r.Traceparent = traceparent
		if got, err := c.Call(testContext(t), "b", n.address, r); err != nil || got.Epoch != want {
			t.Errorf("traceparent %q: got %+v, %v, want epoch %d", traceparent, got, err, want)
		}
	}
}

func TestThousandsOfConcurrentCalls(t *testing.T) {
	n := startNode(t, &fakeHandler{
		serve: func(_ context.Context, r Request) Response {
			resp := served(r)
			resp.Result.Seq = int64(len(r.Change.Command.(conversation.Send).Ciphertext))
			return resp
		},
		tryEpoch: func(convo, _ string) (Response, bool) {
			epoch, err := strconv.ParseInt(convo, 10, 64)
			return Response{Status: Served, Epoch: epoch}, err == nil
		},
	}, nil)
	c := newTestClient(t, nil)
	for _, size := range []int{1, 2 * largeRequest} { // connect first: this must not take longer than dialTimeout
		if _, err := c.Call(testContext(t), "b", n.address, newSendRequest("first", size)); err != nil {
			t.Fatal(err)
		}
	}
	var wg sync.WaitGroup
	for i := range 3000 {
		wg.Go(func() {
			r, err := c.Call(testContext(t), "b", n.address, newEpochRequest(strconv.Itoa(i)))
			if err != nil || r.Epoch != int64(i) {
				t.Errorf("epoch query %d: got %+v, %v", i, r, err)
			}
			size := i
			if i%100 == 0 {
				size = 100 * i // some in a request of their own
			}
			r, err = c.Call(testContext(t), "b", n.address, newSendRequest(strconv.Itoa(i), size))
			if err != nil || r.Result.ID != strconv.Itoa(i) || r.Result.Seq != int64(size) {
				t.Errorf("change %d: got %+v, %v", i, r, err)
			}
		})
	}
	wg.Wait()
}

func TestCancellationReachesTheHandler(t *testing.T) {
	begun, ended := make(chan struct{}), make(chan struct{})
	n := startNode(t, &fakeHandler{serve: func(ctx context.Context, r Request) Response {
		close(begun)
		<-ctx.Done()
		close(ended)
		return served(r)
	}}, nil)
	c := newTestClient(t, nil)
	ctx, cancel := context.WithCancel(testContext(t))
	result := make(chan error, 1)
	go func() {
		_, err := c.Call(ctx, "b", n.address, newSendRequest("slow", 1))
		result <- err
	}()
	<-begun
	cancel()
	if err := <-result; !errors.Is(err, persistence.ErrOutcomeUnknown) || !errors.Is(err, context.Canceled) {
		t.Errorf("canceled in progress: %v", err)
	}
	<-ended // the cancellation has reached the node
	if _, err := c.Call(ctx, "b", n.address, newSendRequest("late", 1)); !errors.Is(err, ErrUnreachable) || !errors.Is(err, context.Canceled) {
		t.Errorf("canceled before the call: %v", err)
	}
}

func TestDeadlinePropagates(t *testing.T) {
	left := make(chan time.Duration, 1)
	n := startNode(t, &fakeHandler{serve: func(ctx context.Context, _ Request) Response {
		deadline, _ := ctx.Deadline()
		left <- time.Until(deadline)
		return Response{Status: Moving}
	}}, nil)
	c := newTestClient(t, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	for name, tt := range map[string]struct {
		ctx         context.Context
		least, most time.Duration
	}{
		"10 s":        {ctx, 0, 10 * time.Second},
		"no deadline": {context.Background(), 10 * time.Second, maxDuration},
	} {
		if _, err := c.Call(tt.ctx, "b", n.address, newSendRequest("1", 1)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if l := <-left; l <= tt.least || l > tt.most {
			t.Errorf("%s: the handler has %v", name, l)
		}
	}
}

func TestCallsAreBounded(t *testing.T) {
	for name, tt := range map[string]struct {
		calls, bytes int64
		size, fit    int
	}{
		"in number":                    {5, 1 << 20, 10, 5},
		"in bytes":                     {100, 5000, 1100, 3},
		"except for one large request": {100, 5000, 9000, 1},
	} {
		t.Run(name, func(t *testing.T) {
			release := make(chan struct{})
			c := newTestClient(t, func(cfg *ClientConfig) {
				cfg.Dial = func(context.Context, string, string) (net.Conn, error) {
					<-release
					return nil, errors.New("connection refused")
				}
			})
			c.maxCalls, c.maxBytes = tt.calls, tt.bytes
			const tried = 12
			results := make(chan error, tried)
			for i := range tried {
				go func() {
					_, err := c.Call(testContext(t), "b", "10.0.0.1:1", newSendRequest(strconv.Itoa(i), tt.size))
					results <- err
				}()
			}
			for range tried - tt.fit {
				if err := <-results; !errors.Is(err, ErrBusy) {
					t.Errorf("above the limit: %v, want %v", err, ErrBusy)
				}
			}
			close(release)
			for range tt.fit {
				if err := <-results; !errors.Is(err, ErrUnreachable) {
					t.Errorf("within the limit: %v, want %v", err, ErrUnreachable)
				}
			}
		})
	}
}

func TestPeersAreBounded(t *testing.T) {
	n := startNode(t, &fakeHandler{}, nil)
	c := newTestClient(t, nil)
	fill := func(calls int64) {
		c.mu.Lock()
		defer c.mu.Unlock()
		for i := range maxPeers {
			p := &peer{client: c}
			p.calls.Store(calls)
			c.peers[target{node: strconv.Itoa(i)}] = p
		}
	}
	fill(1)
	if _, err := c.Call(testContext(t), "b", n.address, newEpochRequest("1")); !errors.Is(err, ErrBusy) {
		t.Errorf("with too many peers in use: %v, want %v", err, ErrBusy)
	}
	fill(0)
	if _, err := c.Call(testContext(t), "b", n.address, newEpochRequest("1")); err != nil {
		t.Errorf("with as many unused peers: %v", err)
	}
	if len(c.peers) != 1 {
		t.Errorf("%d peers are remembered, want 1", len(c.peers))
	}
}

func TestRequestsThatCannotBeSent(t *testing.T) {
	n := startNode(t, &fakeHandler{}, nil)
	c := newTestClient(t, nil)
	unknown := newSendRequest("unknown", 1) // as if the other node did not support the command
	unknown.Change.Command = nil
	for name, r := range map[string]Request{"too large": newSendRequest("huge", maxRequest), "unknown command": unknown} {
		if _, err := c.Call(testContext(t), "b", n.address, r); !errors.Is(err, ErrUnreachable) {
			t.Errorf("%s: %v, want %v", name, err, ErrUnreachable)
		}
	}
	if _, err := c.Call(testContext(t), "b", n.address, newSendRequest("fine", largeRequest)); err != nil {
		t.Errorf("the next request: %v", err)
	}
}

func TestClose(t *testing.T) {
	begun, release := make(chan struct{}), make(chan struct{})
	n := startNode(t, &fakeHandler{serve: func(ctx context.Context, r Request) Response {
		begun <- struct{}{}
		select {
		case <-release:
		case <-ctx.Done():
		}
		return served(r)
	}}, nil)
	start := func(c *Client) chan error {
		result := make(chan error, 1)
		go func() {
			_, err := c.Call(testContext(t), "b", n.address, newSendRequest("1", 1))
			result <- err
		}()
		<-begun
		return result
	}
	t.Run("waits for calls in progress", func(t *testing.T) {
		c := newTestClient(t, nil)
		result := start(c)
		closed := make(chan error, 1)
		go func() { closed <- c.Close(testContext(t)) }()
		for { // until the client has begun to close
			_, err := c.Call(testContext(t), "b", n.address, newEpochRequest("1"))
			if errors.Is(err, ErrClosed) && errors.Is(err, ErrUnreachable) {
				break
			}
		}
		release <- struct{}{}
		if err := <-result; err != nil {
			t.Errorf("call in progress: %v", err)
		}
		if err := <-closed; err != nil {
			t.Errorf("closing: %v", err)
		}
	})
	t.Run("aborts calls when the context is done", func(t *testing.T) {
		c := newTestClient(t, nil)
		result := start(c)
		ctx, cancel := context.WithCancel(testContext(t))
		cancel()
		if err := c.Close(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("closing: %v, want %v", err, context.Canceled)
		}
		if err := <-result; !errors.Is(err, persistence.ErrOutcomeUnknown) || !errors.Is(err, ErrClosed) {
			t.Errorf("call in progress: %v", err)
		}
	})
}
