package security

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/server/config"
	"catbird/test/harness"
)

const mallory = "did:plc:mallory"

// startWithShortTimeout starts a node with short timeouts for bodies.
func startWithShortTimeout(t *testing.T) *harness.Node {
	t.Helper()
	return harness.Start(t, harness.SQLite(t), harness.Actors(true),
		func(c *config.Config) { c.Limits.RequestTimeout = 2 * time.Second })
}

// postHeader returns the header of a POST request by mallory. more holds additional header lines.
func postHeader(t *testing.T, name, more string) string {
	return fmt.Sprintf("POST /xrpc/%s%s HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\n%s\r\n", catbird.Prefix, name, token(t, mallory, name), more)
}

// writeUntilClosed writes chunk repeatedly until the other side closes the connection.
func writeUntilClosed(w io.Writer, chunk string) (written int) {
	for written < 1<<30 {
		n, err := io.WriteString(w, chunk)
		written += n
		if err != nil {
			break
		}
	}
	return written
}

// socketBuffers returns how many bytes of a TCP connection the kernel can buffer.
func socketBuffers(t *testing.T) (n int) {
	t.Helper()
	for _, name := range []string{"tcp_rmem", "tcp_wmem"} {
		raw, err := os.ReadFile("/proc/sys/net/ipv4/" + name)
		if errors.Is(err, fs.ErrNotExist) {
			return 16 << 20 // not Linux
		}
		var minSize, defaultSize, maxSize int
		if _, scanErr := fmt.Sscan(string(raw), &minSize, &defaultSize, &maxSize); err != nil || scanErr != nil {
			t.Fatalf("%s: %q, %v", name, raw, errors.Join(err, scanErr))
		}
		n += maxSize
	}
	return n
}

// If a body is too long, endless, too slow or missing, the node responds or closes the connection,
// and never reads more than the endpoint allows.
func TestHostileBodies(t *testing.T) {
	t.Parallel()
	n := startWithShortTimeout(t)
	// The timeouts of this node are longer than those of the test: it must not wait for data that
	// it does not read, and it reaches the limit of a body even on a slow machine.
	longTimeoutNode := harness.Start(t, harness.SQLite(t), func(c *config.Config) { c.Limits.RequestTimeout = harness.DefaultTimeout })
	chunk := strings.Repeat("a", 1<<16)
	for name, tt := range map[string]struct {
		head    string
		chunk   string // sent repeatedly after head, unless it is ""
		maxRead int    // bytes that the node may read, without socket buffers
		status  int
	}{
		"huge Content-Length":       {postHeader(t, "sendMessage", "Content-Length: 99999999999\r\n"), chunk, 0, 413},
		"endless body":              {postHeader(t, "sendMessage", "Transfer-Encoding: chunked\r\n"), "10000\r\n" + chunk + "\r\n", 16 << 20, 413},
		"endless body, small limit": {postHeader(t, "confirmWelcome", "Transfer-Encoding: chunked\r\n"), "10000\r\n" + chunk + "\r\n", 1 << 20, 413},
		"endless chunk header":      {postHeader(t, "sendMessage", "Transfer-Encoding: chunked\r\n"), "1;" + strings.Repeat("x", 1<<14), 1 << 20, 400},
		"body stops after one byte": {postHeader(t, "sendMessage", "Content-Length: 1000\r\n") + "{", "", 0, 400},
		"missing body without a token": {
			"POST /xrpc/" + catbird.Prefix + "sendMessage HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n", "", 0, 401,
		},
		"missing body of a query":      {"GET /xrpc/" + catbird.Prefix + "getConvos HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n", "", 0, 401},
		"missing body at /health":      {"GET /health HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n", "", 0, 200},
		"missing body at unknown path": {"POST /nothing HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n", "", 0, 404},
		"Expect: 100-continue":         {postHeader(t, "sendMessage", "Content-Length: 1000\r\nExpect: 100-continue\r\n"), "", 0, 400},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			address := longTimeoutNode.ClientAddr()
			if tt.chunk == "" && tt.status == http.StatusBadRequest { // only the timeout ends these
				address = n.ClientAddr()
			}
			c := dial(t, address)
			if _, err := io.WriteString(c, tt.head); err != nil {
				t.Fatal(err)
			}
			if tt.chunk != "" {
				sockets := socketBuffers(t)
				if written := writeUntilClosed(c, tt.chunk); written > tt.maxRead+sockets {
					t.Errorf("the node read %d bytes, at most %d are allowed", written, tt.maxRead)
				}
			}
			in := bufio.NewReader(c)
			resp, err := http.ReadResponse(in, nil)
			if err == nil && resp.StatusCode == http.StatusContinue { // the final response follows
				resp, err = http.ReadResponse(in, nil)
			}
			if err != nil {
				if tt.chunk == "" { // while sending, the response may be lost
					t.Fatalf("no response: %v", err)
				}
				return
			}
			defer resp.Body.Close()
			if resp.StatusCode != tt.status {
				t.Errorf("status %d, want %d", resp.StatusCode, tt.status)
			}
			_ = readAll(t, c) // unread data ends the connection
		})
	}
}

// The node rejects headers that are too numerous, too large, malformed or endless.
func TestHostileHeaders(t *testing.T) {
	t.Parallel()
	n := harness.Start(t, harness.SQLite(t))
	many := func(n int) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, "X-%d: y\r\n", i)
		}
		return b.String()
	}
	get := "GET /health/live HTTP/1.1\r\nHost: x\r\n"
	for name, tt := range map[string]struct {
		raw    string
		status int
	}{
		"100 headers":      {get + many(100) + "\r\n", 200},
		"10,000 headers":   {get + many(10_000) + "\r\n", 431},
		"a value of 1 MiB": {get + "X: " + strings.Repeat("y", 1<<20) + "\r\n\r\n", 431},
		"a name of 1 MiB":  {get + strings.Repeat("X", 1<<20) + ": y\r\n\r\n", 431},
		"a path of 1 MiB":  {"GET /" + strings.Repeat("p", 1<<20) + " HTTP/1.1\r\nHost: x\r\n\r\n", 431},
		"a token of 20 KB": {
			"GET /xrpc/" + catbird.Prefix + "getConvos HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer " + strings.Repeat("e", 20<<10) + "\r\n\r\n", 401,
		},
		"two tokens": {
			"GET /xrpc/" + catbird.Prefix + "getConvos HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer " + token(t, mallory, "getConvos") +
				"\r\nAuthorization: Bearer " + token(t, "did:plc:other", "getConvos") + "\r\n\r\n", 401,
		},
		"a NUL":           {get + "X: a\x00b\r\n\r\n", 400},
		"a bare CR":       {get + "X: a\rY: b\r\n\r\n", 400},
		"no host":         {"GET /health/live HTTP/1.1\r\n\r\n", 400},
		"two hosts":       {get + "Host: y\r\n\r\n", 400},
		"a space in name": {get + "X Y: z\r\n\r\n", 400},
		"HTTP/9":          {"GET / HTTP/9.9\r\nHost: x\r\n\r\n", 505},
		"no HTTP at all":  {"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 400},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := exchange(t, n.ClientAddr(), tt.raw)
			if len(got) == 0 && tt.status == http.StatusRequestHeaderFieldsTooLarge {
				return // the connection was reset before the response was read
			}
			if len(got) != 1 || got[0].status != tt.status {
				t.Fatalf("got %v, want one response with status %d", got, tt.status)
			}
		})
	}
	t.Run("endless headers", func(t *testing.T) {
		t.Parallel()
		c := dial(t, n.ClientAddr())
		if written := writeUntilClosed(c, "X: y\r\n"+strings.Repeat("Y: zzzzzzzz\r\n", 1000)); written > 32<<20 {
			t.Errorf("the node read %d bytes of headers", written)
		}
	})
}

// A header that arrives byte by byte does not keep its connection open.
func TestSlowHeader(t *testing.T) {
	t.Parallel()
	n := harness.Start(t, harness.SQLite(t))
	c := dial(t, n.ClientAddr())
	if _, err := io.WriteString(c, "GET /health/live HTTP/1.1\r\nHost: x\r\nX-Slow: "); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for range tick.C {
			if _, err := io.WriteString(c, "y"); err != nil {
				return
			}
		}
	}()
	begin := time.Now()
	_ = readAll(t, c)
	if took := time.Since(begin); took < time.Second {
		t.Errorf("a slightly slow client was disconnected after %v", took)
	}
	_ = c.Close()
	<-ended
}

// Request smuggling: ambiguous requests are refused, or the connection is closed after them. A
// request that is hidden in another one is never served.
func TestSmuggledRequests(t *testing.T) {
	t.Parallel()
	n := startWithShortTimeout(t)
	hidden := "GET /health/live HTTP/1.1\r\nHost: x\r\nX-Request-Id: smuggled\r\n\r\n"
	target := "POST /xrpc/" + catbird.Prefix + "sendMessage HTTP/1.1\r\nHost: x\r\n"
	size := fmt.Sprintf("Content-Length: %d\r\n", len(hidden))
	for name, tt := range map[string]struct {
		raw    string
		status int // of the only response
	}{
		"two lengths":                   {target + "Content-Length: 0\r\n" + size + "\r\n" + hidden, 400},
		"two lengths in one":            {target + "Content-Length: 0, 5\r\n\r\n" + hidden, 400},
		"a negative length":             {target + "Content-Length: -1\r\n\r\n" + hidden, 400},
		"a length with a plus":          {target + "Content-Length: +0\r\n\r\n" + hidden, 400},
		"a length in hexadecimal":       {target + "Content-Length: 0x0\r\n\r\n" + hidden, 400},
		"length and chunks":             {target + size + "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n" + hidden, 401},
		"chunked, twice":                {target + "Transfer-Encoding: chunked\r\nTransfer-Encoding: identity\r\n\r\n0\r\n\r\n" + hidden, 501},
		"another encoding":              {target + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n" + hidden, 501},
		"a misspelled encoding":         {target + size + "Transfer-Encoding: xchunked\r\n\r\n" + hidden, 501},
		"a space before the colon":      {target + size + "Transfer-Encoding : chunked\r\n\r\n" + hidden, 400},
		"a folded line":                 {target + "X: y\r\n Transfer-Encoding: chunked\r\n" + size + "\r\n" + hidden, 401},
		"a chunk with a wrong end":      {target + "Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n0\r\n\r\n" + hidden, 401},
		"a chunk's size with a space":   {target + "Transfer-Encoding: chunked\r\n\r\n0 x\r\n\r\n" + hidden, 401},
		"an absolute URL as the target": {"POST http://elsewhere/xrpc/" + catbird.Prefix + "sendMessage HTTP/1.1\r\nHost: x\r\n" + size + "\r\n" + hidden, 401},
		"a body in a GET request":       {"GET /xrpc/" + catbird.Prefix + "getConvos HTTP/1.1\r\nHost: x\r\n" + size + "\r\n" + hidden, 401},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := exchange(t, n.ClientAddr(), tt.raw)
			if len(got) == 0 || got[0].status != tt.status {
				t.Fatalf("got %v, want status %d first", got, tt.status)
			}
			for _, r := range got {
				if r.status == http.StatusOK {
					t.Errorf("the hidden request was served: %v", got)
				}
			}
		})
	}
	// Two normal requests on one connection are both served.
	got := exchange(t, n.ClientAddr(), hidden+hidden)
	if len(got) != 2 || got[0].status != 200 || got[1].status != 200 {
		t.Errorf("two normal requests get %v", got)
	}
}
