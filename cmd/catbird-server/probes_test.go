package main

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"catbird/internal/workload"
	"catbird/test/faults"
	"catbird/test/harness"
)

// probeLoad is a load that measures how long each conversation is unavailable at each node. Each
// of its clients is a probe.
type probeLoad struct {
	*harness.Load
	t      *testing.T
	probes []*probe    // by client number
	paused atomic.Bool // stops the writes to quiet conversations
}

// probe repeats one operation on one conversation at one node, and keeps the results.
type probe struct {
	node  string
	convo int
	op    workload.Op // SendMessage includes some commits
	// quiet is true for a probe that writes to a quiet conversation. Only non-owners receive writes
	// to such a conversation, and the writes can be paused, so the owner's memory can become stale.
	quiet bool

	mu      sync.Mutex
	results []workload.Operation
	sent    time.Time // when the current request was sent; zero if there is none
}

const (
	// convosPerNode is how many conversations of each owner are probed. The last one is quiet.
	convosPerNode = 3
	// candidateConvos is enough conversations for the ring to assign convosPerNode to every node.
	candidateConvos = 54
)

// startProbes starts probes at every node, until Stop is called or the test ends.
func startProbes(t *testing.T, c *faults.Cluster) *probeLoad {
	t.Helper()
	l := &probeLoad{t: t}
	thinkTime := 120 * time.Millisecond
	if testing.Short() {
		thinkTime = 600 * time.Millisecond // other tests run at the same time, and the nodes must keep up
	}
	nodes := len(faults.Nodes)
	toNode := roundTripperFunc(func(r *http.Request) (*http.Response, error) {
		r = r.Clone(r.Context())
		if client := workload.ClientNumber(r.Context()); client < len(l.probes) {
			r.URL.Host = l.probes[client].node
		}
		return c.Transport().RoundTrip(r)
	})
	l.Load = harness.PrepareLoad(t, workload.Config{
		BaseURLs: []string{"http://a"}, HTTP: &http.Client{Transport: toNode}, Conversations: candidateConvos, Members: 4,
		Clients: nodes * (3*convosPerNode*nodes - 1), ThinkTime: thinkTime, Choose: l.choose, Observe: l.observe,
	})
	l.probes = l.plan(c)
	l.Start(t)
	return l
}

type roundTripperFunc func(*http.Request) (*http.Response, error)

func (f roundTripperFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// plan selects conversations of every owner, and returns their probes.
func (l *probeLoad) plan(c *faults.Cluster) (probes []*probe) {
	ctx, owned := l.t.Context(), map[string]int{}
	for i, g := range l.Groups() {
		owner, err := c.Admin("a").Owner(ctx, g.ID)
		if err != nil {
			l.t.Fatal(err)
		}
		if owned[owner.ShouldOwn]++; owned[owner.ShouldOwn] > convosPerNode {
			continue
		}
		if err := g.Accept(ctx, l.Client()); err != nil { // creates the members' sessions before the fault
			l.t.Fatal(err)
		}
		quiet := owned[owner.ShouldOwn] == convosPerNode
		for _, node := range faults.Nodes {
			if !quiet || node != owner.ShouldOwn {
				probes = append(probes, &probe{node: node, convo: i, op: workload.SendMessage, quiet: quiet})
			}
			probes = append(probes, &probe{node: node, convo: i, op: workload.GetEpoch}, &probe{node: node, convo: i, op: workload.GetMessages})
		}
	}
	if slices.ContainsFunc(faults.Nodes, func(node string) bool { return owned[node] < convosPerNode }) {
		l.t.Fatalf("the ring assigns too few conversations to a node: %v", owned)
	}
	return probes
}

func (l *probeLoad) choose(client int) (workload.Op, int) {
	p := l.probes[client]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.quiet && l.paused.Load() {
		return "", 0
	}
	p.sent = time.Now()
	if p.op == workload.SendMessage && rand.N(8) == 0 {
		return workload.Commit, p.convo
	}
	return p.op, p.convo
}

func (l *probeLoad) observe(o workload.Operation) {
	p := l.probes[o.Client]
	p.mu.Lock()
	defer p.mu.Unlock()
	p.results, p.sent = append(p.results, o), time.Time{}
}

// pauseWriters pauses writes to quiet conversations, and waits for those in progress.
func (l *probeLoad) pauseWriters() {
	l.t.Helper()
	l.paused.Store(true)
	harness.Await(l.t, "the writers to pause", func() bool {
		return !slices.ContainsFunc(l.probes, func(p *probe) bool { return p.quiet && p.waitTime() > 0 })
	})
}

// at returns the probes of these nodes.
func (l *probeLoad) at(nodes ...string) []*probe {
	return slices.DeleteFunc(slices.Clone(l.probes), func(p *probe) bool { return !slices.Contains(nodes, p.node) })
}

// await waits until each probe has a successful request that was sent after since.
func (l *probeLoad) await(what string, since time.Time, probes []*probe) {
	l.t.Helper()
	missing := -1
	defer func() {
		if missing >= 0 {
			l.t.Logf("not served: %s", probes[missing])
		}
	}()
	harness.Await(l.t, what, func() bool {
		missing = slices.IndexFunc(probes, func(p *probe) bool {
			return !slices.ContainsFunc(p.snapshot(), func(o workload.Operation) bool { return o.Sent.After(since) && !o.Failed() })
		})
		return missing < 0
	})
}

// snapshot returns the results so far. The caller must not change them.
func (p *probe) snapshot() []workload.Operation {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.results
}

// waitTime returns how long the probe has been waiting for a response.
func (p *probe) waitTime() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sent.IsZero() {
		return 0
	}
	return time.Since(p.sent)
}

// failedSince returns the failed requests that were sent after since.
func (p *probe) failedSince(since time.Time) (failed []workload.Operation) {
	for _, o := range p.snapshot() {
		if o.Failed() && o.Sent.After(since) {
			failed = append(failed, o)
		}
	}
	return failed
}

// String describes the probe and its latest results.
func (p *probe) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s of conversation %d at %s:", p.op, p.convo, p.node)
	results := p.snapshot()
	for _, o := range results[max(0, len(results)-5):] {
		fmt.Fprintf(&b, " [%v ago, %v: %v]", time.Since(o.Sent).Round(time.Millisecond), o.Latency().Round(time.Millisecond), o.Err)
	}
	return b.String()
}

// longestGap returns the longest time between consecutive successful responses to a probe. It
// ignores gaps that ended before since, and quiet probes.
func longestGap(probes []*probe, since time.Time) (longest time.Duration) {
	for _, p := range probes {
		var last time.Time
		for _, o := range p.snapshot() {
			if p.quiet || o.Failed() {
				continue
			}
			if !last.IsZero() && o.Done.After(since) {
				longest = max(longest, o.Done.Sub(last))
			}
			last = o.Done
		}
	}
	return longest
}

// countErrors counts the errors of requests that were sent after since, by name.
func countErrors(probes []*probe, since time.Time) map[string]int {
	counts := map[string]int{}
	for _, p := range probes {
		for _, o := range p.failedSince(since) {
			counts[workload.ErrorNameOf(o.Err).String()]++
		}
	}
	return counts
}
