package membership

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

var discardLog = slog.New(slog.DiscardHandler)

// waitTimeout is how long tests wait for an event that must happen. Tests may run slowly on a busy
// machine with the race detector.
const waitTimeout = 30 * time.Second

func testContext(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	t.Cleanup(cancel)
	return ctx
}

// newMember returns a member that listens on a free loopback port once it is started.
func newMember(t testing.TB, name string, modify ...func(*Config)) *Gossip {
	t.Helper()
	cfg := Config{
		Name: name, BindHost: "127.0.0.1", InternalAddress: "10.0.0.1:8081",
		Label: "test", Version: "v1", Logger: discardLog, RejoinInterval: 300 * time.Millisecond,
	}
	for _, f := range modify {
		f(&cfg)
	}
	m, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	m.pingTimeout = 15 * time.Second // on a busy machine
	t.Cleanup(func() { stopMember(t, m) })
	return m
}

func startMember(t testing.TB, m *Gossip) *Gossip {
	t.Helper()
	if err := m.Start(testContext(t)); err != nil {
		t.Fatal(err)
	}
	return m
}

// stopMember stops m without notifying the others, as a crash would.
func stopMember(t testing.TB, m *Gossip) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	if err := m.Stop(ctx); err != nil {
		t.Error(err)
	}
}

// stopForGood stops m, and keeps the system from giving its address to another member. Members
// need the port for UDP too, so connections to it are still refused.
func stopForGood(t testing.TB, m *Gossip) {
	t.Helper()
	stopMember(t, m)
	// If this fails, something else has the port, which has the same effect.
	if conn, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", gossipAddress(m)); err == nil {
		t.Cleanup(func() { _ = conn.Close() })
	}
}

func withSeeds(others ...*Gossip) func(*Config) {
	return func(c *Config) {
		for _, o := range others {
			c.Join = append(c.Join, gossipAddress(o))
		}
	}
}

func gossipAddress(m *Gossip) string { return m.View().Self().GossipAddress }

// startGroup starts members. All of them join the first one.
func startGroup(t testing.TB, names ...string) []*Gossip {
	t.Helper()
	all := []*Gossip{startMember(t, newMember(t, names[0]))}
	for _, name := range names[1:] {
		all = append(all, startMember(t, newMember(t, name, withSeeds(all[0]))))
	}
	for _, m := range all {
		awaitView(t, m, "all members", sees(names...))
	}
	return all
}

// viewSource provides views.
type viewSource interface {
	View() *View
	Subscribe() (<-chan struct{}, func())
}

// awaitView waits until the view of s satisfies ok.
func awaitView(t testing.TB, s viewSource, what string, ok func(*View) bool) {
	t.Helper()
	awaitViewWithin(t, s, waitTimeout, what, ok)
}

func awaitViewWithin(t testing.TB, s viewSource, atMost time.Duration, what string, ok func(*View) bool) {
	t.Helper()
	changes, cancel := s.Subscribe()
	defer cancel()
	limit := time.After(atMost)
	for !ok(s.View()) {
		select {
		case <-changes:
		case <-limit:
			t.Fatalf("%s: timeout waiting for %s; it sees %+v", s.View().Self().Name, what, s.View().Members())
		}
	}
}

// sees returns a condition that holds if a view has exactly these members.
func sees(names ...string) func(*View) bool {
	return func(v *View) bool {
		for _, name := range names {
			if _, ok := v.Member(name); !ok {
				return false
			}
		}
		return len(v.Members()) == len(names)
	}
}

func seesAt(name, address string) func(*View) bool {
	return func(v *View) bool {
		m, ok := v.Member(name)
		return ok && m.GossipAddress == address
	}
}

// partitioner creates network partitions between members.
type partitioner struct {
	mu    sync.Mutex
	sides map[string]int // by gossip address; 0 for members in no group
}

// split separates the groups from each other and from all other members. Without groups, it heals
// all partitions.
func (p *partitioner) split(groups ...[]*Gossip) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sides = map[string]int{}
	for i, g := range groups {
		for _, m := range g {
			p.sides[gossipAddress(m)] = i + 1
		}
	}
}

func (p *partitioner) cut(from, to string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sides[from] != p.sides[to]
}

// install makes a member subject to the partitions.
func (p *partitioner) install(c *Config) {
	c.transport = func(t memberlist.NodeAwareTransport) memberlist.NodeAwareTransport {
		return &faultyTransport{NodeAwareTransport: t, partitioner: p}
	}
}

// faultyTransport drops what a member sends to the other side of a partition.
type faultyTransport struct {
	memberlist.NodeAwareTransport
	partitioner *partitioner
	mu          sync.Mutex
	own         string
}

func (f *faultyTransport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	a, p, err := f.NodeAwareTransport.FinalAdvertiseAddr(ip, port)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.own = (&net.TCPAddr{IP: a, Port: p}).String()
	return a, p, err
}

func (f *faultyTransport) lost(to string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.partitioner.cut(f.own, to)
}

func (f *faultyTransport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	if f.lost(a.Addr) {
		return time.Now(), nil
	}
	return f.NodeAwareTransport.WriteToAddress(b, a)
}

func (f *faultyTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	return f.WriteToAddress(b, memberlist.Address{Addr: addr})
}

func (f *faultyTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if f.lost(a.Addr) {
		return nil, errors.New("cut off")
	}
	return f.NodeAwareTransport.DialAddressTimeout(a, timeout)
}

func (f *faultyTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return f.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// advance advances virtual time by d.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}
