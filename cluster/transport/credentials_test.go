package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

// callWith calls n with the credentials c.
func callWith(t *testing.T, n *testNode, c *Credentials, node string) error {
	t.Helper()
	client := newTestClient(t, func(cfg *ClientConfig) { cfg.Credentials = c })
	_, err := client.Call(testContext(t), node, n.address, newEpochRequest("1"))
	return err
}

func TestConnectingRequiresSecretAndNodeName(t *testing.T) {
	n := startNode(t, &fakeHandler{}, nil)
	ours, theirs := testSecrets[0], []byte("the secret of another cluster")
	for name, tt := range map[string]struct {
		secrets [][]byte
		node    string
		want    string // in the error, "" for none
	}{
		"same secret":                           {[][]byte{ours}, "b", ""},
		"another secret":                        {[][]byte{theirs}, "b", "certificate"},
		"no secret":                             {nil, "b", "certificate"},
		"our secret first":                      {[][]byte{ours, theirs}, "b", ""},
		"our secret accepted, but not used yet": {[][]byte{theirs, ours}, "b", "refused"},
		"another node's name":                   {[][]byte{ours}, "c", `reached node "b" instead of "c"`},
	} {
		err := callWith(t, n, nodeCredentials(t, tt.secrets, "a"), tt.node)
		if tt.want == "" && err != nil || tt.want != "" && (!errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: got %v, want %q", name, err, tt.want)
		}
	}
}

// A secret is replaced by three rolling restarts. Nodes can connect to each other before, during
// and after each of them.
func TestSecretRotation(t *testing.T) {
	before, after := []byte("before"), []byte("after")
	steps := [][][]byte{{before}, {before, after}, {after, before}, {after}}
	for i := range len(steps) - 1 {
		for _, pair := range [][2][][]byte{{steps[i], steps[i+1]}, {steps[i+1], steps[i]}} {
			client, server := nodeCredentials(t, pair[0], "a"), nodeCredentials(t, pair[1], "b")
			if err := handshake(t, client, server); err != nil {
				t.Errorf("step %d: %v", i+1, err)
			}
		}
	}
}

// handshake connects client to server and returns the error of either.
func handshake(t *testing.T, client, server *Credentials) error {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", server.ServerConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	result := make(chan error, 1)
	go func() {
		conn, err := l.Accept()
		if err == nil {
			err = errors.Join(conn.(*tls.Conn).HandshakeContext(testContext(t)), conn.Close())
		}
		result <- err
	}()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.Handshake(testContext(t), conn, "", Protocol)
	if err == nil {
		err = c.Close()
	}
	return errors.Join(err, <-result)
}

func TestCertificatesDoNotDependOnTheClock(t *testing.T) {
	for _, year := range []int{1971, 2026, 9999} {
		clock := func() time.Time { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC) }
		a, b := net.Pipe()
		credentials := nodeCredentials(t, testSecrets, "b")
		server := credentials.ServerConfig()
		server.Time = clock
		done := make(chan error, 1)
		go func() { done <- tls.Server(b, server).HandshakeContext(testContext(t)) }()
		client := tls.Client(a, &tls.Config{
			Time: clock, RootCAs: credentials.authorities, ServerName: serverName, Certificates: []tls.Certificate{credentials.certificate},
		})
		if err := errors.Join(client.HandshakeContext(testContext(t)), <-done); err != nil {
			t.Errorf("year %d: %v", year, err)
		}
		_, _ = a.Close(), b.Close()
	}
}

// The port serves HTTP to operators and nodes of the cluster, and refuses all other clients.
func TestHTTPOnTheSamePort(t *testing.T) {
	n := startNode(t, &fakeHandler{}, nil)
	operator := func(secrets [][]byte) *Credentials {
		c, err := OperatorCredentials(secrets)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	get := func(c *Credentials) error {
		h := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return c.Handshake(ctx, conn, "b", "http/1.1")
		}}}
		resp, err := h.Get("https://" + n.address)
		if err != nil {
			return err
		}
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusTeapot {
			t.Errorf("got status %d, want %v", resp.StatusCode, http.StatusTeapot)
		}
		return nil
	}
	for name, c := range map[string]*Credentials{"operator": operator(testSecrets), "node": nodeCredentials(t, testSecrets, "a")} {
		if err := get(c); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	refused := n.server.metrics.refused[refusedUnauthorized]
	if got := testutil.ToFloat64(refused); got != 0 {
		t.Errorf("%v connections were refused, want 0", got)
	}
	if err := get(operator([][]byte{[]byte("wrong")})); err == nil {
		t.Error("an operator with the wrong secret is served")
	}
	resp, err := http.Get("http://" + n.address)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusBadRequest {
		t.Errorf("plain HTTP: got status %d, want %v", resp.StatusCode, http.StatusBadRequest)
	}
	for ctx := testContext(t); testutil.ToFloat64(refused) < 2 && ctx.Err() == nil; { // counted after they are closed
		runtime.Gosched()
	}
	if got := testutil.ToFloat64(refused); got != 2 {
		t.Errorf("%v refused connections are counted, want 2", got)
	}
	if err := handshake(t, nodeCredentials(t, testSecrets, "a"), operator(testSecrets)); err == nil {
		t.Error("a node accepts an operator as a node")
	}
}
