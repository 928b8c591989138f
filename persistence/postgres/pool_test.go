package postgres

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
)

func TestBreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &breaker{}
		for range breakerFailures {
			if err := b.allow(); err != nil {
				t.Fatalf("rejected after fewer than %d failures: %v", breakerFailures, err)
			}
			b.failed()
		}
		if err := b.allow(); !errors.Is(err, persistence.ErrUnavailable) {
			t.Fatalf("allowed after %d failures: %v", breakerFailures, err)
		}
		time.Sleep(breakerPause)
		synctest.Wait()
		if err := b.allow(); err != nil {
			t.Fatalf("rejected after the pause: %v", err)
		}
		if err := b.allow(); err == nil {
			t.Fatal("two calls allowed after the pause")
		}
		b.succeeded()
		if err := b.allow(); err != nil {
			t.Fatalf("rejected after a success: %v", err)
		}
		var none *breaker
		none.failed()
		none.succeeded()
		if err := none.allow(); err != nil {
			t.Fatal(err)
		}
	})
}

func TestConnAlive(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	pair := func() (client, server net.Conn) {
		t.Helper()
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		server, err = l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close(); server.Close() })
		return client, server
	}
	client, _ := pair()
	if !connAlive(client) {
		t.Error("an idle connection is not alive")
	}
	for name, end := range map[string]func(net.Conn){
		"closed":    func(c net.Conn) { c.Close() },
		"sent data": func(c net.Conn) { c.Write([]byte{1}) },
	} {
		client, server := pair()
		end(server)
		for deadline := time.Now().Add(10 * time.Second); connAlive(client); {
			if time.Now().After(deadline) {
				t.Fatalf("%s: the connection is alive", name)
			}
		}
	}
	client, _ = pair()
	client.Close()
	if connAlive(client) {
		t.Error("a closed connection is alive")
	}
}

// The sizes of the pools always add up to MaxConnections.
func TestPoolSizes(t *testing.T) {
	for budget := minConnections; budget < 30; budget++ {
		s := openStore(t, "postgresql://h/x", func(c *Config) { c.MaxConnections = budget })
		if got := s.Stats().Max; got != budget {
			t.Errorf("got %d connections, want %d", got, budget)
		}
		if s.main.p.Stat().MaxConns() < s.journal.p.Stat().MaxConns() {
			t.Errorf("budget %d: fewer connections for readers than for the journal", budget)
		}
	}
}
