package harness

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// addFakeNode adds a fake node to b. The node responds with its name and is ready while up is true.
func addFakeNode(t *testing.T, b *Balancer, name string) (up *atomic.Bool) {
	t.Helper()
	up = new(atomic.Bool)
	up.Store(true)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/health/ready" {
			if !up.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			return
		}
		_, _ = io.WriteString(w, name)
	}))
	t.Cleanup(s.Close)
	b.Set(name, strings.TrimPrefix(s.URL, "http://"))
	return up
}

// awaitReadyNodes waits until the balancer sends requests to this number of nodes.
func awaitReadyNodes(t *testing.T, b *Balancer, ready int) {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	limit := time.After(30 * time.Second)
	for b.ReadyCount() != ready {
		select {
		case <-tick.C:
		case <-limit:
			t.Fatalf("%d nodes are ready, want %d", b.ReadyCount(), ready)
		}
	}
}

func TestBalancerUsesReadyNodes(t *testing.T) {
	b := NewBalancer(time.Millisecond)
	t.Cleanup(b.Close)
	c := http.Client{Transport: b}
	responses := func(n int) map[string]int {
		got := map[string]int{}
		for range n {
			res, err := c.Get("http://cluster/")
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(res.Body)
			res.Body.Close()
			if err != nil {
				t.Fatal(err)
			}
			got[string(body)]++
		}
		return got
	}
	if _, err := c.Get("http://cluster/"); err == nil {
		t.Error("a request without nodes succeeded")
	}
	a := addFakeNode(t, b, "a")
	addFakeNode(t, b, "b")
	awaitReadyNodes(t, b, 2)
	if got := responses(10); got["a"] != 5 || got["b"] != 5 {
		t.Errorf("with two nodes: got responses %v, want 5 from each", got)
	}
	a.Store(false)
	awaitReadyNodes(t, b, 1)
	if got := responses(4); got["b"] != 4 {
		t.Errorf("while a is not ready: got responses %v, want 4 from b", got)
	}
	a.Store(true)
	awaitReadyNodes(t, b, 2)
	b.Remove("b")
	if got := responses(4); got["a"] != 4 {
		t.Errorf("after removing b: got responses %v, want 4 from a", got)
	}
}

// A node whose connections to the database are all in use waits one second for a ping, and then
// responds that it is ready.
func TestBalancerUsesABusyNode(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-time.After(1100 * time.Millisecond) }))
	t.Cleanup(s.Close)
	b := NewBalancer(time.Millisecond)
	t.Cleanup(b.Close)
	b.Set("a", strings.TrimPrefix(s.URL, "http://"))
	awaitReadyNodes(t, b, 1)
}

func TestNextIsRoundRobin(t *testing.T) {
	b := NewBalancer(time.Millisecond)
	t.Cleanup(b.Close)
	if host := b.Next(); host != "" {
		t.Errorf("without nodes: Next() = %q, want an empty string", host)
	}
	addFakeNode(t, b, "a")
	addFakeNode(t, b, "b")
	awaitReadyNodes(t, b, 2)
	if first, second, third := b.Next(), b.Next(), b.Next(); first == second || first != third {
		t.Errorf("the next nodes are %q, %q, %q, want two alternating nodes", first, second, third)
	}
}

func TestBalancerFollowsTheOwnerWhileItIsReady(t *testing.T) {
	b := NewBalancer(time.Millisecond)
	t.Cleanup(b.Close)
	a := addFakeNode(t, b, "a")
	addFakeNode(t, b, "b")
	awaitReadyNodes(t, b, 2)
	host := b.choose("a")
	if again := b.choose("a"); again != host {
		t.Errorf("requests for a went to %s and %s", host, again)
	}
	if first, second := b.choose("unknown"), b.choose("unknown"); first == second {
		t.Errorf("both requests for an unknown node went to %s", first)
	}
	a.Store(false)
	awaitReadyNodes(t, b, 1)
	if got := b.choose("a"); got == host || got == "" {
		t.Errorf("while a is not ready: got %q, want the address of b", got)
	}
}
