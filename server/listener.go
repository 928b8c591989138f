package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"catbird/cluster/transport"
)

// Limits for slow and idle clients.
const (
	headerTimeout   = 10 * time.Second
	idleTimeout     = 2 * time.Minute
	maxHeaderBytes  = 32 << 10
	responseTimeout = 3 * time.Minute

	adminConnections = 1024
	adminTimeout     = 15 * time.Minute

	// lingerTimeout is how long idle connections stay open after the last new one was accepted. If they
	// were closed at once, requests that are already on their way would be lost.
	lingerTimeout = time.Second
)

// listener serves HTTP on one port.
type listener struct {
	name    string
	log     *slog.Logger
	http    *http.Server
	handler http.Handler
	ln      *connLimiter
	raw     net.Listener  // what ln limits
	open    atomic.Int64  // connections
	none    chan struct{} // receives when open falls to 0
	done    chan error    // receives the result of Serve

	closing atomic.Bool
}

// connLimits are the limits of one listener.
type connLimits struct {
	connections int           // open at the same time; idle ones are closed to make room
	read        time.Duration // from the start of a request until it was handled
	write       time.Duration // from the request's headers until the response was sent
}

// newListener returns a listener on ln. It accepts no connections before serve.
func newListener(name string, ln net.Listener, h http.Handler, b connLimits, log *slog.Logger) *listener {
	s := &listener{name: name, log: log, handler: h, ln: newConnLimiter(ln, b.connections), raw: ln, none: make(chan struct{}, 1), done: make(chan error, 1)}
	s.http = &http.Server{
		Handler: http.HandlerFunc(s.serveHTTP), ConnContext: withConn, ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout, ReadTimeout: b.read, WriteTimeout: b.write,
		MaxHeaderBytes: maxHeaderBytes, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ConnState: s.track,
	}
	return s
}

// serveHTTP serves a request. Until it has, the limiter does not close the connection. If the limiter
// has closed it already, the request is dropped, because the client could not receive the response.
func (s *listener) serveHTTP(w http.ResponseWriter, r *http.Request) {
	if !r.Context().Value(connKey{}).(*limitedConn).serving() {
		panic(http.ErrAbortHandler) // net/http's own way to end a connection
	}
	if len(r.TransferEncoding) > 0 {
		// The request may also have had a Content-Length, which net/http does not reveal. A proxy that
		// used it would see another end of the request than this server (RFC 9112 section 6.1).
		w.Header()["Connection"] = []string{"close"}
	}
	s.handler.ServeHTTP(w, r)
}

func (s *listener) track(c net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		s.open.Add(1)
	case http.StateIdle:
		limitedConnOf(c).idle()
	case http.StateHijacked: // a WebSocket, which stays open
		limitedConnOf(c).onClose(s.closed)
	case http.StateClosed:
		s.closed()
	}
}

// closed records that a connection has ended.
func (s *listener) closed() {
	if s.open.Add(-1) == 0 {
		select {
		case s.none <- struct{}{}:
		default:
		}
	}
}

// attach passes the connections of other nodes to t. The limiter does not close them to make room. Call
// attach before serve.
func (s *listener) attach(t *transport.Server) {
	t.Attach(s.http)
	serve := s.http.TLSNextProto[transport.Protocol]
	s.http.TLSNextProto[transport.Protocol] = func(h *http.Server, c *tls.Conn, handler http.Handler) {
		if limitedConnOf(c).serving() {
			serve(h, c, handler)
		}
	}
}

// closeAll closes the port and all its connections at once.
func (s *listener) closeAll() {
	if s == nil {
		return
	}
	s.closing.Store(true)
	_ = s.http.Close() // it may be closed already
}

// serve accepts connections in the background until shutdown. It calls failed if accepting fails.
func (s *listener) serve(failed func(error)) {
	go func() {
		var err error
		if s.http.TLSConfig != nil {
			err = s.http.ServeTLS(s.ln, "", "")
		} else {
			err = s.http.Serve(s.ln)
		}
		if errors.Is(err, http.ErrServerClosed) || s.closing.Load() {
			err = nil
		}
		if err != nil {
			err = fmt.Errorf("serving the %s port: %w", s.name, err)
			failed(err)
		}
		s.done <- err
	}()
}

// shutdown stops accepting connections, still serves open ones for a moment, waits for the requests in
// progress, and aborts those that have not ended when ctx ends.
func (s *listener) shutdown(ctx context.Context) error {
	s.closing.Store(true)
	drainBacklog(ctx, s.raw)
	if err := s.ln.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		s.log.Warn("listener not closed", "listener", s.name, "error", err)
	}
	served := <-s.done
	s.waitForClients(ctx)
	if err := s.http.Shutdown(ctx); err != nil {
		n := s.open.Load()
		return errors.Join(served, fmt.Errorf("aborted %d connections: %w", n, err), s.http.Close())
	}
	return served
}

// waitForClients waits until clients have closed their connections, as each response asks them to, but
// no longer than lingerTimeout.
func (s *listener) waitForClients(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lingerTimeout)
	defer cancel()
	for s.open.Load() > 0 {
		select {
		case <-ctx.Done():
			return
		case <-s.none:
		}
	}
}

func (s *listener) addr() string {
	if s == nil {
		return ""
	}
	return s.ln.Addr().String()
}

// clientLimits returns the limits of the client port. A request has REQUEST_TIMEOUT for its body and again
// for its execution, and a slow client has time to read a large response.
func (srv *Server) clientLimits() connLimits {
	work := 2*srv.cfg.Limits.RequestTimeout + headerTimeout
	return connLimits{connections: srv.cfg.Limits.MaxConnections, read: work, write: work + responseTimeout}
}

// adminLimits returns the limits of the internal port. They allow for an integrity check of all data.
func (srv *Server) adminLimits() connLimits {
	return connLimits{connections: adminConnections, read: adminTimeout, write: adminTimeout}
}
