package transport

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"catbird/conversation"
)

var testSecrets = [][]byte{[]byte("a secret that the nodes of one cluster share")}

// fakeHandler is a Handler made of functions. If one is nil, its requests succeed.
type fakeHandler struct {
	serve    func(ctx context.Context, r Request) Response
	tryEpoch func(convo, caller string) (Response, bool)
}

func (h *fakeHandler) Serve(ctx context.Context, r Request) Response {
	if h.serve != nil {
		return h.serve(ctx, r)
	}
	return served(r)
}

func (h *fakeHandler) TryEpoch(convo, caller string) (Response, bool) {
	if h.tryEpoch != nil {
		return h.tryEpoch(convo, caller)
	}
	return Response{Status: Served, Epoch: 7}, true
}

// served returns the response to a request that was carried out.
func served(r Request) Response {
	if r.Change == nil {
		return Response{Status: Served, Epoch: 7}
	}
	return Response{Status: Served, Result: conversation.Result{
		ID: r.Change.ID, Epoch: 7, Seq: 70, At: time.UnixMicro(1700000000000001).UTC(),
	}}
}

func nodeCredentials(t testing.TB, secrets [][]byte, name string) *Credentials {
	t.Helper()
	c, err := NodeCredentials(secrets, name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// testNode is a Server on an internal port.
type testNode struct {
	server  *Server
	http    *http.Server
	address string
}

// startNode starts a node named b. If edit is not nil, it configures the server first.
func startNode(t testing.TB, h Handler, edit func(*Server)) *testNode {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := serveNode(t, l, h, edit)
	n.address = l.Addr().String()
	return n
}

func serveNode(t testing.TB, l net.Listener, h Handler, edit func(*Server)) *testNode {
	t.Helper()
	credentials := nodeCredentials(t, testSecrets, "b")
	s := NewServer(ServerConfig{Handler: h, Logger: slog.New(slog.DiscardHandler)})
	if edit != nil {
		edit(s)
	}
	n := &testNode{server: s, http: &http.Server{
		Handler:   http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }),
		TLSConfig: credentials.ServerConfig(), ReadHeaderTimeout: 5 * time.Second, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0),
	}}
	n.http.Handler = s.Attach(n.http, n.http.Handler)
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = n.http.ServeTLS(l, "", "") // always http.ErrServerClosed
	}()
	t.Cleanup(func() {
		n.kill()
		<-done
	})
	return n
}

// kill stops the node immediately and aborts the requests in progress.
func (n *testNode) kill() {
	_ = n.http.Close()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.server.Stop(ctx)
}

// newTestClient returns the client of node a, closed with the test.
func newTestClient(t testing.TB, edit func(*ClientConfig)) *Client {
	t.Helper()
	cfg := ClientConfig{Credentials: nodeCredentials(t, testSecrets, "a"), Logger: slog.New(slog.DiscardHandler)}
	if edit != nil {
		edit(&cfg)
	}
	c := NewClient(cfg)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := c.Close(ctx); err != nil {
			t.Errorf("closing client: %v", err)
		}
	})
	return c
}

func testContext(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// newSendRequest returns a sendMessage request with size bytes of ciphertext.
func newSendRequest(id string, size int) Request {
	return Request{
		RequestID: "req-" + id, Traceparent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00",
		Change: &conversation.Request{
			ID: id, Convo: "00aa", Caller: "did:plc:alice", Digest: []byte{1, 2, 3},
			Command: conversation.Send{Ciphertext: make([]byte, size), Epoch: 7},
		},
	}
}

func newEpochRequest(convo string) Request { return Request{Convo: convo, Caller: "did:plc:alice"} }
