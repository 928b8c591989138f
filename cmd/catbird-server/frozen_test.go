package main

import (
	"context"
	"crypto/rand"
	"strings"
	"syscall"
	"testing"
	"time"

	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
)

// A node is frozen while it sends a large message to PostgreSQL. It then holds the lock of the conversation's
// row, and PostgreSQL waits for the rest of the statement. Another node must be able to take over once the
// session has expired.
func TestNodeStoppedInTheMiddleOfAnAppend(t *testing.T) {
	url := servers.Postgres(t)
	proxy, proxied := network.ProxyURL(t, url)
	c := startNode(t, harness.Postgres(url), actorsOn)
	if _, err := c.Start(t.Context(), harness.NodeConfig{Name: "frozen", Env: []string{"DATABASE_URL=" + proxied}}); err != nil {
		t.Fatal(err)
	}
	frozen, other := c.Client(t, "frozen"), c.Client(t, "a")
	g := harness.NewGroup(t, frozen, 2)
	ledger := harness.NewLedger()
	if _, err := ledger.SendMessage(t.Context(), frozen, g, g.Members[0], 0); err != nil {
		t.Fatal(err)
	}

	text := rand.Text()
	held := proxy.HoldAfter(text)
	ctx, cancel := context.WithCancel(t.Context())
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		_, _ = ledger.SendPayload(ctx, frozen, g, g.Members[0], 0, []byte(strings.Repeat(text, 1<<17))) // the ledger records the outcome
	}()
	defer func() {
		cancel()
		<-sent
	}()
	select {
	case <-held:
	case <-time.After(harness.DefaultTimeout):
		t.Fatal("the large message did not reach PostgreSQL")
	}
	sendSignal(t, c, "frozen", syscall.SIGSTOP)

	since := time.Now()
	harness.Await(t, "a message through the other node", func() bool {
		_, err := ledger.SendMessage(t.Context(), other, g, g.Members[1], 0)
		return err == nil
	})
	if took := time.Since(since); took > leaseTTL+5*time.Second {
		t.Errorf("the other node took over after %v, with LEASE_TTL=%v", took, leaseTTL)
	}

	// The frozen node recovers.
	proxy.Restore()
	sendSignal(t, c, "frozen", syscall.SIGCONT)
	<-sent
	harness.Await(t, "a message through the node that was frozen", func() bool {
		_, err := ledger.SendMessage(t.Context(), frozen, g, g.Members[0], 0)
		return err == nil
	})
	ledger.Verify(t, other)
}
