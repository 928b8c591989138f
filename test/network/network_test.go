package network

import (
	"context"
	"errors"
	"net"
	"os"
	"testing"
	"time"
)

// newNetwork returns a network. Without support for network namespaces it skips the test, or
// fails it if TEST_NAMESPACES is "required".
func newNetwork(t *testing.T, hosts int) *Network {
	t.Helper()
	n, err := New(hosts)
	if err == nil {
		t.Cleanup(n.Close)
		return n
	}
	if os.Getenv("TEST_NAMESPACES") == "required" {
		t.Fatal(err)
	}
	t.Skip(err)
	return nil
}

// listenOn accepts connections on a host until the test ends, and returns the address.
func listenOn(t *testing.T, h *Host) string {
	t.Helper()
	var l net.Listener
	err := h.ns.do(func() (err error) {
		l, err = net.Listen("tcp", h.Addr+":0")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Close()
		}
	}()
	t.Cleanup(func() { l.Close(); <-done })
	return l.Addr().String()
}

const (
	failureTimeout = 500 * time.Millisecond // for connections that fail
	successTimeout = 20 * time.Second       // for connections that succeed, on a busy machine
)

func tryDial(dial func(context.Context, string, string) (net.Conn, error), address string, within time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	c, err := dial(ctx, "tcp", address)
	if err == nil {
		c.Close()
	}
	return err
}

func TestNetwork(t *testing.T) {
	n := newNetwork(t, 3)
	a, b, c := n.Hosts()[0], n.Hosts()[1], n.Hosts()[2]
	atA := listenOn(t, a)
	for _, h := range n.Hosts() {
		if err := tryDial(h.DialContext, atA, successTimeout); err != nil {
			t.Errorf("%s cannot connect to %s: %v", h.Addr, atA, err)
		}
	}
	if err := tryDial((&net.Dialer{}).DialContext, atA, failureTimeout); err == nil {
		t.Error("this machine can connect to a host")
	}
	outside, _ := startEchoServer(t)
	if err := tryDial(a.DialContext, outside, failureTimeout); err == nil {
		t.Error("a host can connect to this machine")
	}

	if err := errors.Join(b.Block(a), c.Block(a)); err != nil {
		t.Fatal(err)
	}
	var timeout net.Error
	if err := tryDial(b.DialContext, atA, failureTimeout); !errors.As(err, &timeout) || !timeout.Timeout() {
		t.Errorf("connecting to a blocked host: %v, want a timeout", err)
	}
	if err := tryDial(n.DialContext, atA, successTimeout); err != nil {
		t.Errorf("a blocked host cannot connect to itself: %v", err)
	}
	if err := tryDial(b.DialContext, listenOn(t, c), successTimeout); err != nil {
		t.Errorf("the other hosts cannot connect to each other: %v", err)
	}
	if err := errors.Join(b.Unblock(a), c.Unblock(a)); err != nil {
		t.Fatal(err)
	}
	if err := tryDial(b.DialContext, atA, successTimeout); err != nil {
		t.Errorf("after Unblock: %v", err)
	}
}

func TestProxyOnAHost(t *testing.T) {
	n := newNetwork(t, 1)
	target, _ := startEchoServer(t)
	h := n.Hosts()[0]
	l, err := h.Listen()
	if err != nil {
		t.Fatal(err)
	}
	p := OpenProxy(l, target)
	defer p.Close()
	c, err := h.DialContext(t.Context(), "tcp", p.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := exchange(t, c, "through"); err != nil {
		t.Error(err)
	}
}
