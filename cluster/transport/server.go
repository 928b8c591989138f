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
	Handler Handler
	// Serves reports whether the requests of the named node may be executed. If not, the response
	// is NotOwner. If nil, all nodes are served.
	Serves     func(node string) bool
	Logger     *slog.Logger
	Registerer prometheus.Registerer // if nil, the metrics are not exported
}

// Server serves the requests of other nodes. Its methods are safe for concurrent use.
type Server struct {
	cfg      ServerConfig
	log      *slog.Logger
	metrics  *serverMetrics
	features features // announced to clients

	maxConns int   // of all clients together
	maxBytes int64 // of the requests in progress of all clients together
	bytes    atomic.Int64

	ctx     context.Context // canceled when Stop aborts the requests in progress
	cancel  context.CancelCauseFunc
	serving sync.WaitGroup // streams and large requests

	mu       sync.Mutex
	stopping bool
	conns    map[*serverStream]struct{}
}

var errStopping = errors.New("node is stopping")

// NewServer returns a server. [Server.Attach] connects it to a port.
func NewServer(cfg ServerConfig) *Server {
	s := &Server{
		cfg: cfg, log: cfg.Logger.With("component", "peer"), metrics: newServerMetrics(cfg.Registerer),
		features: supported, maxConns: 8192, maxBytes: 256 << 20, conns: map[*serverStream]struct{}{},
	}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	return s
}

// connKey is the context key of a request's connection.
type connKey struct{}

// Attach configures h for calls from other nodes. It returns the handler that h must use, which
// passes all other requests to rest. h must use the TLS configuration from
// [Credentials.ServerConfig]. Call Attach before h starts serving.
func (s *Server) Attach(h *http.Server, rest http.Handler) http.Handler {
	h.TLSConfig.NextProtos = []string{Protocol}
	h.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){} // no HTTP/2
	s.watchConnections(h)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch post := r.Method == http.MethodPost; {
		case post && r.URL.Path == streamPath:
			s.serveStream(w, r)
		case post && r.URL.Path == callPath:
			s.serveLarge(w, r)
		default:
			rest.ServeHTTP(w, r)
		}
	})
}

// abort closes the connection of r, which interrupts its reads and writes.
func abort(r *http.Request) {
	_ = r.Context().Value(connKey{}).(*tls.Conn).NetConn().Close() // it may be closed already
}

// watchConnections makes the connections of h available to abort and checkHandshake.
func (s *Server) watchConnections(h *http.Server) {
	base := h.ConnContext
	h.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		if base != nil {
			ctx = base(ctx, c)
		}
		return context.WithValue(ctx, connKey{}, c)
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

// serveStream serves a request to streamPath until the client closes it.
func (s *Server) serveStream(w http.ResponseWriter, r *http.Request) {
	c := newServerStream(s, w, r)
	defer c.cancel(nil)
	if reason := s.admit(c); reason != "" {
		s.metrics.refused[reason].Inc()
		http.Error(w, reason, http.StatusServiceUnavailable)
		return
	}
	c.run()
	s.mu.Lock()
	delete(s.conns, c)
	s.mu.Unlock()
	s.metrics.connections.Dec()
	s.serving.Done()
}

// admit registers c, or returns the reason to refuse it.
func (s *Server) admit(c *serverStream) (refused string) {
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

// admitLarge counts a large request in serving. While the server is stopping, only clients that
// still have a stream send such requests.
func (s *Server) admitLarge() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopping && len(s.conns) == 0 {
		return false
	}
	s.serving.Add(1)
	return true
}

// Stop refuses new streams and makes clients close the existing ones. Requests that were
// already sent are served until ctx is done, and aborted after that. Stop returns when all
// goroutines have exited, and may be called twice. If it aborts a request, it returns the error of
// ctx.
func (s *Server) Stop(ctx context.Context) error {
	s.mu.Lock()
	s.stopping = true
	for c := range s.conns {
		c.send(itemGoAway, 0)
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

// callerOf returns the name of the node that has sent r.
func callerOf(r *http.Request) string { return r.TLS.PeerCertificates[0].Subject.CommonName }

func (s *Server) serves(node string) bool { return s.cfg.Serves == nil || s.cfg.Serves(node) }

// handleFrom handles a request of the named node. The response is void if that node is no longer
// served when it is ready: this node may have used another database in the meantime.
func (s *Server) handleFrom(ctx context.Context, node string, r *Request) Response {
	if !s.serves(node) {
		return Response{Status: NotOwner}
	}
	resp := s.handle(ctx, r)
	switch {
	case s.serves(node):
		return resp
	case r.Change != nil:
		return Response{Status: Refused, Refusal: conversation.NewError(conversation.OutcomeUnknown, "the database was replaced")}
	default:
		return Response{Status: NotOwner}
	}
}

// handle calls the handler. If the handler panics, only this request fails.
func (s *Server) handle(ctx context.Context, r *Request) (resp Response) {
	s.metrics.inFlight.Inc()
	defer s.metrics.inFlight.Dec()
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
