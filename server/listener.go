package server

import (
	"context"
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

	// lingerTimeout is how long idle connections stay open after the port has closed. Closing them
	// immediately would lose requests that are already in flight.
	lingerTimeout = time.Second
)

// listener serves HTTP on one port.
type listener struct {
	name      string
	log       *slog.Logger
	http      *http.Server
	handler   http.Handler
	ln        *connLimiter
	raw       net.Listener  // the listener that ln wraps
	open      atomic.Int64  // number of open connections
	allClosed chan struct{} // receives when open falls to 0
	done      chan error    // receives the result of Serve

	closing atomic.Bool
}

// connLimits are the limits of one listener.
type connLimits struct {
	connections int           // open at the same time; idle ones are closed to make room
	read        time.Duration // from the start of a request until it was handled
	write       time.Duration // from the request's headers until the response was sent
}

// newListener returns a listener on ln. It accepts no connections before serve.
func newListener(name string, ln net.Listener, h http.Handler, limits connLimits, log *slog.Logger) *listener {
	l := &listener{name: name, log: log, handler: h, ln: newConnLimiter(ln, limits.connections), raw: ln, allClosed: make(chan struct{}, 1), done: make(chan error, 1)}
	l.http = &http.Server{
		Handler: http.HandlerFunc(l.serveHTTP), ConnContext: withConn,
		ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout, ReadTimeout: limits.read, WriteTimeout: limits.write,
		MaxHeaderBytes: maxHeaderBytes, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ConnState: l.track,
	}
	return l
}

// serveHTTP serves a request and keeps the limiter from closing its connection meanwhile. If the
// connection is already closed, the request is dropped, because the client could not receive the
// response.
func (l *listener) serveHTTP(w http.ResponseWriter, r *http.Request) {
	if !r.Context().Value(connKey{}).(*limitedConn).markActive() {
		panic(http.ErrAbortHandler) // makes net/http close the connection
	}
	if len(r.TransferEncoding) > 0 {
		// The request may also have had a Content-Length, which net/http hides. A proxy that used
		// it would disagree with this server about where the request ends (RFC 9112 section 6.1).
		w.Header()["Connection"] = []string{"close"}
	}
	l.handler.ServeHTTP(w, r)
}

func (l *listener) track(c net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		l.open.Add(1)
	case http.StateIdle:
		limitedConnOf(c).markIdle()
	case http.StateHijacked: // a WebSocket, which stays open
		limitedConnOf(c).onClose(l.connClosed)
	case http.StateClosed:
		l.connClosed()
	}
}

// connClosed records that a connection was closed.
func (l *listener) connClosed() {
	if l.open.Add(-1) == 0 {
		select {
		case l.allClosed <- struct{}{}:
		default:
		}
	}
}

// attach passes the calls of other nodes to t. Call it before serve.
func (l *listener) attach(t *transport.Server) { l.handler = t.Attach(l.http, l.handler) }

// closeAll closes the port and all its connections immediately.
func (l *listener) closeAll() {
	if l == nil {
		return
	}
	l.closing.Store(true)
	_ = l.http.Close() // it may be closed already
}

// serve accepts connections in the background until shutdown. It calls failed if accepting fails.
func (l *listener) serve(failed func(error)) {
	go func() {
		var err error
		if l.http.TLSConfig != nil {
			err = l.http.ServeTLS(l.ln, "", "")
		} else {
			err = l.http.Serve(l.ln)
		}
		if errors.Is(err, http.ErrServerClosed) || l.closing.Load() {
			err = nil
		}
		if err != nil {
			err = fmt.Errorf("serving the %s port: %w", l.name, err)
			failed(err)
		}
		l.done <- err
	}()
}

// shutdown stops accepting connections, briefly keeps serving open ones, and waits for requests in
// progress. When ctx is done, it aborts the remaining requests.
func (l *listener) shutdown(ctx context.Context) error {
	l.closing.Store(true)
	drainBacklog(ctx, l.raw)
	if err := l.ln.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		l.log.Warn("listener not closed", "listener", l.name, "error", err)
	}
	served := <-l.done
	l.waitForClients(ctx)
	if err := l.http.Shutdown(ctx); err != nil {
		n := l.open.Load()
		return errors.Join(served, fmt.Errorf("aborted %d connections: %w", n, err), l.http.Close())
	}
	return served
}

// waitForClients waits until clients have closed their connections, as each response asks them to, but
// no longer than lingerTimeout.
func (l *listener) waitForClients(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lingerTimeout)
	defer cancel()
	for l.open.Load() > 0 {
		select {
		case <-ctx.Done():
			return
		case <-l.allClosed:
		}
	}
}

func (l *listener) addr() string {
	if l == nil {
		return ""
	}
	return l.ln.Addr().String()
}

// clientLimits returns the limits of the client port. A request gets REQUEST_TIMEOUT to send its
// body and REQUEST_TIMEOUT to execute. Slow clients get extra time to read a large response.
func (s *Server) clientLimits() connLimits {
	readTimeout := 2*s.cfg.Limits.RequestTimeout + headerTimeout
	return connLimits{connections: s.cfg.Limits.MaxConnections, read: readTimeout, write: readTimeout + responseTimeout}
}

// adminLimits returns the limits of the internal port. They allow for an integrity check of all data.
func (s *Server) adminLimits() connLimits {
	return connLimits{connections: adminConnections, read: adminTimeout, write: adminTimeout}
}
