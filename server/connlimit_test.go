package server

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"runtime"
	"testing"
	"time"
)

// sendRequest sends a request without reading the response.
func sendRequest(t *testing.T, c net.Conn, path string) {
	t.Helper()
	if _, err := io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
}

// requireResponse fails the test unless c receives a response.
func requireResponse(t *testing.T, c net.Conn, name string) {
	t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	resp.Body.Close()
}

// requireClosed fails the test unless the server closes c.
func requireClosed(t *testing.T, c net.Conn, name string) {
	t.Helper()
	if err := c.SetReadDeadline(time.Now().Add(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if b, err := io.ReadAll(c); isTimeout(err) || len(b) > 0 {
		t.Errorf("%s was not closed: %q, %v", name, b, err)
	}
}

// busyServer blocks requests for /busy until release is closed, and serves others immediately.
func busyServer(t *testing.T, connections int) (s *listener, entered chan struct{}, release chan struct{}) {
	t.Helper()
	entered, release = make(chan struct{}, 16), make(chan struct{})
	s = startServer(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/busy" {
			entered <- struct{}{}
			<-release
		}
	}, connLimits{connections: connections, read: time.Minute, write: time.Minute})
	return s, entered, release
}

func TestConnectionLimit(t *testing.T) {
	s, entered, release := busyServer(t, 1)
	first := dial(t, s)
	sendRequest(t, first, "/busy")
	<-entered
	second := dial(t, s)
	sendRequest(t, second, "/")
	if n := s.open.Load(); n != 1 {
		t.Errorf("%d connections are served, want 1", n)
	}
	close(release)
	requireResponse(t, first, "the busy connection")
	requireResponse(t, second, "the waiting connection") // it replaces the first one, which is idle now
	requireClosed(t, first, "the first connection")
	second.Close()
	if err := s.shutdown(t.Context()); err != nil {
		t.Error(err)
	}
}

// Connections without a request are closed to make room, the oldest first. Busy connections are not.
func TestIdleConnectionsMakeRoom(t *testing.T) {
	s, entered, release := busyServer(t, 3)
	busy := dial(t, s)
	sendRequest(t, busy, "/busy")
	<-entered
	silent := dial(t, s) // never sends anything
	idle := dial(t, s)   // idle after a request
	get(t, idle)
	awaitIdle(s, 2) // the server has recorded that it is idle
	partial := dial(t, s)
	if _, err := io.WriteString(partial, "GET / HTTP/1.1\r\nHost: x\r\nX-Never-En"); err != nil {
		t.Fatal(err)
	}
	requireClosed(t, silent, "the silent connection")
	get(t, dial(t, s))
	requireClosed(t, idle, "the idle connection")
	get(t, dial(t, s))
	requireClosed(t, partial, "the connection with half a header")
	close(release)
	requireResponse(t, busy, "the busy connection")
	busy.Close()
	mustShutdown(t, s)
}

// awaitIdle waits until n connections are idle.
func awaitIdle(s *listener, n int) {
	for {
		s.ln.mu.Lock()
		l := s.ln.idleConns.Len()
		s.ln.mu.Unlock()
		if l == n {
			return
		}
		runtime.Gosched()
	}
}

func mustShutdown(t *testing.T, s *listener) {
	t.Helper()
	if err := s.shutdown(t.Context()); err != nil {
		t.Error(err)
	}
}

// A request on a connection that was closed to make room is not executed, because its client could not
// receive the response.
func TestNoRequestIsServedOnAClosedConnection(t *testing.T) {
	limiter := newConnLimiter(listen(t), 1)
	defer limiter.Close()
	a, b := net.Pipe()
	defer b.Close()
	c, victim := limiter.admit(a)
	if c == nil || victim != nil {
		t.Fatalf("got %v, %v", c, victim)
	}
	other, _ := net.Pipe()
	defer other.Close()
	if admitted, victim := limiter.admit(other); admitted != nil || victim != c {
		t.Fatalf("got %v, %v, want the first connection to be closed", admitted, victim)
	}
	if c.markActive() {
		t.Error("a closed connection is served")
	}
	c.markIdle()
	if admitted, victim := limiter.admit(other); admitted != nil || victim != nil {
		t.Errorf("got %v, %v before the first connection was closed", admitted, victim)
	}
	c.Close()
	c.Close() // makes room only once
	if admitted, _ := limiter.admit(other); admitted == nil || limiter.open != 1 {
		t.Errorf("%d connections are open after one was closed and one was admitted, want 1", limiter.open)
	}
}

func TestLimiterClosesWhileFull(t *testing.T) {
	s, entered, release := busyServer(t, 1)
	first := dial(t, s)
	sendRequest(t, first, "/busy")
	<-entered
	second := dial(t, s)
	s.closing.Store(true) // like shutdown, but without draining the backlog
	// http.Server closes the listener as well, and may be first.
	if err := s.ln.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		t.Fatal(err)
	}
	requireClosed(t, second, "the waiting connection")
	close(release)
	requireResponse(t, first, "the busy connection")
	first.Close()
	mustShutdown(t, s)
}
