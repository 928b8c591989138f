package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/conversation"
	"catbird/internal/ctxwait"
)

// maxDuration bounds the time that a request may take, whatever its deadline.
const maxDuration = time.Minute

// ServerConfig configures a Server. Handler and Logger are required.
type ServerConfig struct {
	Handler    Handler
	Logger     *slog.Logger
	Registerer prometheus.Registerer // if nil, the metrics are not exported
}

// Server serves the requests of other nodes. Its methods are safe for concurrent use.
type Server struct {
	cfg     ServerConfig
	log     *slog.Logger
	metrics *serverMetrics

	maxConns int   // of all clients together
	maxBytes int64 // of the requests in progress of all clients together
	bytes    atomic.Int64

	ctx     context.Context // canceled when Stop aborts the requests in progress
	cancel  context.CancelCauseFunc
	serving sync.WaitGroup // connections

	mu       sync.Mutex
	stopping bool
	conns    map[*serverConn]struct{}
}

var errStopping = errors.New("node is stopping")

// NewServer returns a server. [Server.Attach] connects it to a port.
func NewServer(cfg ServerConfig) *Server {
	s := &Server{
		cfg: cfg, log: cfg.Logger.With("component", "peer"), metrics: newServerMetrics(cfg.Registerer),
		maxConns: 8192, maxBytes: 256 << 20, conns: map[*serverConn]struct{}{},
	}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	return s
}

// Attach configures h to pass connections from other nodes to s. h must use the TLS configuration
// from [Credentials.ServerConfig]. Call Attach before h starts serving.
func (s *Server) Attach(h *http.Server) {
	h.TLSConfig.NextProtos = []string{Protocol, "http/1.1"}
	h.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){
		Protocol: func(_ *http.Server, t *tls.Conn, _ http.Handler) { s.serve(t) },
	}
	next := h.ConnState
	h.ConnState = func(c net.Conn, state http.ConnState) {
		if t, ok := c.(*tls.Conn); ok && state == http.StateClosed {
			s.checkHandshake(t)
		}
		if next != nil {
			next(c, state)
		}
	}
}

// checkHandshake counts a connection that was closed because its handshake
// failed. Connections that sent nothing, such as those of a port scan, do not count.
func (s *Server) checkHandshake(t *tls.Conn) {
	if t.ConnectionState().HandshakeComplete {
		return
	}
	err := t.Handshake() // returns the error of the handshake that failed
	if errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, net.ErrClosed) {
		return
	}
	s.metrics.refused[refusedUnauthorized].Inc()
	s.log.Warn("refused a connection to the internal port", "remote", t.RemoteAddr(), "error", err)
}

// serve serves the connection of another node until it ends.
func (s *Server) serve(t *tls.Conn) {
	c := newServerConn(s, t)
	if reason := s.admit(c); reason != "" {
		s.metrics.refused[reason].Inc()
		return // without frameReady, the client treats the connection as refused
	}
	c.run()
	s.mu.Lock()
	delete(s.conns, c)
	s.mu.Unlock()
	s.metrics.connections.Dec()
	s.serving.Done()
}

// admit registers c, or returns the reason to refuse it.
func (s *Server) admit(c *serverConn) (refused string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.stopping:
		return refusedStopping
	case len(s.conns) >= s.maxConns:
		return refusedFull
	}
	s.conns[c] = struct{}{}
	s.serving.Add(1)
	s.metrics.connections.Inc()
	return ""
}

// Stop refuses new connections and makes clients close the existing ones. Requests that were
// already sent are served until ctx is done, and aborted after that. Stop returns when all
// goroutines have exited, and may be called twice. If it aborts a request, it returns the error of
// ctx.
func (s *Server) Stop(ctx context.Context) error {
	s.mu.Lock()
	s.stopping = true
	for c := range s.conns {
		c.send(frameGoAway, 0)
	}
	s.mu.Unlock()
	err := ctxwait.Group(ctx, &s.serving)
	s.cancel(errStopping)
	s.serving.Wait()
	if err != nil {
		return fmt.Errorf("stopping the server of other nodes: %w", err)
	}
	return nil
}

// reserve counts n bytes toward maxBytes until release. It returns false if that would
// exceed the limit.
func (s *Server) reserve(n int) bool {
	if s.bytes.Add(int64(n)) > s.maxBytes {
		s.release(n)
		return false
	}
	return true
}

func (s *Server) release(n int) { s.bytes.Add(-int64(n)) }

// handle calls the handler. If the handler panics, only this request fails.
func (s *Server) handle(ctx context.Context, r *Request) (resp Response) {
	defer func() {
		if p := recover(); p != nil {
			s.log.Error("handler panicked", "convo", r.ConvoID(), "request_id", r.RequestID, "panic", p, "stack", string(debug.Stack()))
			code := conversation.InternalServerError
			if r.Change != nil {
				code = conversation.OutcomeUnknown // it may have been stored
			}
			resp = Response{Status: Refused, Refusal: conversation.NewError(code, "an internal error occurred")}
		}
	}()
	return s.cfg.Handler.Serve(ctx, *r)
}
