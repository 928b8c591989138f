package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/test/faults"
	"catbird/test/harness"
)

// traffic probes every conversation at every node, to measure how long each is unavailable. The ledger checks
// the responses.
type traffic struct {
	t       *testing.T
	ledger  harness.Ledger
	convos  []*convo
	clients []*client
	paused  atomic.Bool // for clients that write to quiet conversations
	cancel  context.CancelFunc
	wg      sync.WaitGroup
}

type convo struct {
	*harness.Group
	owner string // the node that should own it
	// quiet conversations are not written to by clients of their owner, and by no client while writers are paused, so
	// that the owner's memory does not change.
	quiet bool
}

// client repeats an operation on one conversation at one node.
type client struct {
	node  string
	api   *catbird.Client
	convo *convo
	name  string
	do    func(context.Context, *client) error

	mu       sync.Mutex
	attempts []attempt
	sent     time.Time // of the current request; zero: there is none
}

type attempt struct {
	begin, end time.Time
	err        error
}

// meanPause returns how long a client waits between requests. There are about 80 clients.
func meanPause() time.Duration {
	if testing.Short() {
		return 300 * time.Millisecond
	}
	return 120 * time.Millisecond
}

// startTraffic creates conversations and starts the clients, until stop is called or the test ends.
func startTraffic(t *testing.T, c *faults.Cluster) *traffic {
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	tr := &traffic{t: t, ledger: harness.NewLedger(), convos: createConvos(t, c), cancel: cancel}
	t.Cleanup(tr.stop)
	for _, g := range tr.convos {
		tr.ledger.WatchUnread(g.Group, g.Members[3])
	}
	for _, name := range faults.Nodes {
		api := c.Client(t, name)
		for _, g := range tr.convos {
			if !g.quiet || name != g.owner {
				tr.start(ctx, &client{node: name, api: api, convo: g, name: "write", do: tr.write})
			}
			tr.start(ctx, &client{node: name, api: api, convo: g, name: "getEpoch", do: tr.readEpoch})
			tr.start(ctx, &client{node: name, api: api, convo: g, name: "getMessages", do: tr.readLog})
		}
	}
	return tr
}

// createConvos creates three conversations for each node that should own them. One of the three is quiet.
func createConvos(t *testing.T, c *faults.Cluster) (out []*convo) {
	t.Helper()
	const each = 3
	owned := map[string]int{}
	for range 1000 {
		g := harness.NewGroup(t, c.Client(t, "a"), 4)
		o, err := c.Admin("a").Owner(t.Context(), g.ID)
		if err != nil {
			t.Fatal(err)
		}
		if owned[o.ShouldOwn]++; owned[o.ShouldOwn] <= each {
			out = append(out, &convo{Group: g, owner: o.ShouldOwn, quiet: owned[o.ShouldOwn] == each})
		}
		if len(out) == each*len(faults.Nodes) {
			return out
		}
	}
	t.Fatalf("the ring assigns too few conversations to a node: %v", owned)
	return nil
}

func (tr *traffic) start(ctx context.Context, c *client) {
	tr.clients = append(tr.clients, c)
	tr.wg.Go(func() {
		for ctx.Err() == nil {
			if !c.writesQuiet() || !tr.paused.Load() {
				c.try(context.WithoutCancel(ctx)) // requests are not canceled when the traffic stops
			}
			select {
			case <-time.After(meanPause()/2 + rand.N(meanPause())):
			case <-ctx.Done():
			}
		}
	})
}

// try sends one request.
func (c *client) try(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*requestTimeout)
	defer cancel()
	a := attempt{begin: time.Now()}
	c.mu.Lock()
	c.sent = a.begin
	c.mu.Unlock()
	a.err = c.do(ctx, c)
	a.end = time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.attempts, c.sent = append(c.attempts, a), time.Time{}
	return a.err
}

func (c *client) writesQuiet() bool { return c.convo.quiet && c.name == "write" }

// waiting returns how long the client has been waiting for a response.
func (c *client) waiting() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sent.IsZero() {
		return 0
	}
	return time.Since(c.sent)
}

// pauseWriters pauses writes to quiet conversations, and waits until the current ones are complete.
func (tr *traffic) pauseWriters() {
	tr.t.Helper()
	tr.paused.Store(true)
	since := time.Now()
	harness.Await(tr.t, "the writers to pause", func() bool {
		return time.Since(since) >= 2*meanPause() && !slices.ContainsFunc(tr.clients, func(c *client) bool { return c.writesQuiet() && c.waiting() > 0 })
	})
}

// stop stops the clients after their current requests.
func (tr *traffic) stop() {
	tr.cancel()
	tr.wg.Wait()
}

// tryOnce checks that everything works again at the first attempt.
func (tr *traffic) tryOnce() {
	for _, c := range tr.clients {
		if err := c.try(tr.t.Context()); err != nil {
			tr.t.Errorf("%s of %s at %s after the fault: %v", c.name, c.convo.ID, c.node, err)
		}
	}
}

func (tr *traffic) write(ctx context.Context, c *client) error {
	g := c.convo.Group
	epoch, did := tr.ledger.Epoch(g), g.Members[rand.N(len(g.Members))]
	if rand.N(8) == 0 {
		_, err := tr.ledger.Commit(ctx, c.api, g, did)
		return err
	}
	_, err := tr.ledger.SendMessage(ctx, c.api, g, did, epoch)
	var refusal *catbird.Error
	if errors.As(err, &refusal) && refusal.Name == conversation.EpochMismatch {
		if refusal.CurrentEpoch == epoch { // the ledger reports older ones
			tr.t.Errorf("%s refused a message for the current epoch %d", c.node, epoch)
		}
		return nil // another client was faster
	}
	return err
}

func (tr *traffic) readEpoch(ctx context.Context, c *client) error {
	_, err := tr.ledger.GetEpoch(ctx, c.api, c.convo.Group, c.convo.Members[1])
	return err
}

func (tr *traffic) readLog(ctx context.Context, c *client) error {
	return tr.ledger.ReadNewest(ctx, c.api, c.convo.Group, c.convo.Members[2])
}

// servedSince reports whether a request that began after since has succeeded.
func (c *client) servedSince(since time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := len(c.attempts) - 1; i >= 0 && c.attempts[i].begin.After(since); i-- {
		if c.attempts[i].err == nil {
			return true
		}
	}
	return false
}

// await waits until each client has a successful request that began after since.
func (tr *traffic) await(what string, since time.Time, clients []*client) {
	tr.t.Helper()
	var missing *client
	defer func() {
		if tr.t.Failed() && missing != nil {
			tr.t.Logf("not served: %s", missing)
		}
	}()
	harness.Await(tr.t, what, func() bool {
		missing = nil
		if i := slices.IndexFunc(clients, func(c *client) bool { return !c.servedSince(since) }); i >= 0 {
			missing = clients[i]
		}
		return missing == nil
	})
}

// String returns the last attempts.
func (c *client) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var b strings.Builder
	fmt.Fprintf(&b, "%s of %s at %s:", c.name, c.convo.ID, c.node)
	for _, a := range c.attempts[max(0, len(c.attempts)-5):] {
		fmt.Fprintf(&b, " [%v ago, %v: %v]", time.Since(a.begin).Round(time.Millisecond), a.end.Sub(a.begin).Round(time.Millisecond), a.err)
	}
	return b.String()
}

// errorsSince returns the attempts that began after from and failed.
func (c *client) errorsSince(from time.Time) (out []attempt) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.attempts {
		if a.err != nil && a.begin.After(from) {
			out = append(out, a)
		}
	}
	return out
}

// at returns the clients of these nodes.
func (tr *traffic) at(nodes ...string) (out []*client) {
	for _, c := range tr.clients {
		if slices.Contains(nodes, c.node) {
			out = append(out, c)
		}
	}
	return out
}

// longestGap returns the longest time between two successful responses of a client, the later one after since. It
// ignores clients that were paused.
func longestGap(clients []*client, since time.Time) (longest time.Duration) {
	for _, c := range clients {
		if c.writesQuiet() {
			continue
		}
		c.mu.Lock()
		var last time.Time
		for _, a := range c.attempts {
			if a.err != nil {
				continue
			}
			if !last.IsZero() && a.end.After(since) {
				longest = max(longest, a.end.Sub(last))
			}
			last = a.end
		}
		c.mu.Unlock()
	}
	return longest
}

// countErrors counts errors since a time by their name.
func countErrors(clients []*client, since time.Time) map[string]int {
	out := map[string]int{}
	for _, c := range clients {
		for _, a := range c.errorsSince(since) {
			name := string(catbird.NameOf(a.err))
			if catbird.OutcomeUnknown(a.err) {
				name = string(conversation.OutcomeUnknown)
			}
			if name == "" {
				name = a.err.Error()
			}
			out[name]++
		}
	}
	return out
}
