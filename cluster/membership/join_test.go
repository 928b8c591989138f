package membership

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// resolver resolves hosts with a function, which returns nil for an unknown host.
type resolver func(host string) []string

func (r resolver) LookupHost(_ context.Context, host string) ([]string, error) {
	if addrs := r(host); addrs != nil {
		return addrs, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

func TestPartitionAndMerge(t *testing.T) {
	t.Parallel()
	var partitions partitioner
	all := []*Gossip{startMember(t, newMember(t, "a", partitions.install))}
	for _, name := range []string{"b", "c", "d"} {
		all = append(all, startMember(t, newMember(t, name, partitions.install, withSeeds(all[0]))))
	}
	awaitAllMembers := func() {
		t.Helper()
		for _, m := range all {
			awaitView(t, m, "all members", sees("a", "b", "c", "d"))
		}
	}
	awaitAllMembers()

	partitions.split(all[:2], all[2:])
	awaitView(t, all[0], "its half", sees("a", "b"))
	awaitView(t, all[1], "its half", sees("a", "b"))
	awaitView(t, all[2], "its half", sees("c", "d"))
	awaitView(t, all[3], "its half", sees("c", "d"))
	partitions.split()
	awaitAllMembers()

	partitions.split(all[3:])
	awaitView(t, all[3], "only itself", sees("d"))
	awaitView(t, all[0], "the others", sees("a", "b", "c"))
	partitions.split()
	awaitAllMembers()
}

// When several nodes start at the same time, DNS does not return all of them yet. They start as
// clusters of one, which merge later.
func TestSimultaneousStartWithDNS(t *testing.T) {
	t.Parallel()
	var known atomic.Pointer[[]string]
	known.Store(&[]string{})
	dns := resolver(func(host string) []string {
		if host != "catbird.test" {
			return nil
		}
		return *known.Load()
	})
	port := freePort(t)
	var all []*Gossip
	hosts := []string{"127.0.0.11", "127.0.0.12", "127.0.0.13"}
	for i, host := range hosts {
		all = append(all, newMember(t, fmt.Sprintf("n%d", i), func(c *Config) {
			c.BindHost, c.BindPort, c.Resolver = host, port, dns
			c.Join = []string{"catbird.test", "gone.test"}
		}))
	}
	var wg sync.WaitGroup
	for _, m := range all {
		wg.Go(func() { startMember(t, m) })
	}
	wg.Wait()
	for i, m := range all {
		if !sees(fmt.Sprintf("n%d", i))(m.View()) {
			t.Fatalf("%s sees other members: %+v", hosts[i], m.View().Members())
		}
	}
	known.Store(&hosts)
	for _, m := range all {
		awaitView(t, m, "all members", sees("n0", "n1", "n2"))
	}
	if testutil.ToFloat64(all[0].metrics.joins.WithLabelValues("lookup")) == 0 {
		t.Error("failed lookups are not counted")
	}
}

// freePort returns a port that is free for UDP and TCP on the addresses used.
func freePort(t *testing.T) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.11:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port
}

func TestJoinTargets(t *testing.T) {
	t.Parallel()
	a := startMember(t, newMember(t, "a"))
	b := startMember(t, newMember(t, "b", withSeeds(a), func(c *Config) {
		c.RejoinInterval = time.Hour
		c.Join = append(c.Join, "many.test:7", "127.0.0.1")
		c.Resolver = resolver(func(string) []string {
			var addrs []string
			for i := range 20 {
				addrs = append(addrs, fmt.Sprintf("127.1.0.%d", i+1))
			}
			return addrs
		})
	}))
	awaitView(t, b, "a", sees("a", "b"))
	targets := b.targets(testContext(t))
	slices.Sort(targets)
	if len(slices.Compact(targets)) != 20 || slices.Contains(targets, gossipAddress(a)) || slices.Contains(targets, gossipAddress(b)) {
		t.Errorf("the next addresses to join are %v", targets)
	}
	failedJoins := testutil.ToFloat64(b.metrics.joins.WithLabelValues("error"))
	b.joinUnknown(testContext(t))
	if n := testutil.ToFloat64(b.metrics.joins.WithLabelValues("error")) - failedJoins; n != float64(joinBatchSizes[0]) {
		t.Errorf("a node that sees others joined %v addresses at a time, want %v", n, float64(joinBatchSizes[0]))
	}
}

func TestJoinIsRefusedWithAnotherKeyOrLabel(t *testing.T) {
	t.Parallel()
	key := bytes.Repeat([]byte{1}, 32)
	for name, modify := range map[string]func(*Config){
		"label":     func(c *Config) { c.Label, c.Keys = "other", [][]byte{key} },
		"key":       func(c *Config) { c.Keys = [][]byte{bytes.Repeat([]byte{2}, 32)} },
		"plaintext": func(c *Config) { c.Keys = nil },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startMember(t, newMember(t, "a", func(c *Config) { c.Keys = [][]byte{key} }))
			b := startMember(t, newMember(t, "b", withSeeds(a), modify)) // Start makes one attempt
			if testutil.ToFloat64(b.metrics.joins.WithLabelValues("error")) == 0 {
				t.Error("joining was not refused")
			}
			if !sees("a")(a.View()) || !sees("b")(b.View()) {
				t.Errorf("a sees %+v, b %+v", a.View().Members(), b.View().Members())
			}
		})
	}
}

// Keys are rotated in three rolling restarts: with the new key after the old one, before it, and
// alone.
func TestKeyRotation(t *testing.T) {
	t.Parallel()
	oldKey, newKey := bytes.Repeat([]byte{1}, 16), bytes.Repeat([]byte{2}, 32)
	rounds := [][][]byte{{oldKey}, {oldKey, newKey}, {newKey, oldKey}, {newKey}}
	withKeys := func(keys [][]byte) func(*Config) {
		return func(c *Config) { c.Keys = keys }
	}
	for i, keys := range rounds[1:] {
		a := startMember(t, newMember(t, "a", withKeys(rounds[i])))
		b := startMember(t, newMember(t, "b", withKeys(keys), withSeeds(a)))
		awaitView(t, a, "b", sees("a", "b"))
		awaitView(t, b, "a", sees("a", "b"))
		b.SetState(Ready) // sent by UDP
		awaitView(t, a, "b ready", func(v *View) bool { return len(v.Ready()) == 1 })
		a.SetState(Ready)
		awaitView(t, b, "a ready", func(v *View) bool { return len(v.Ready()) == 2 })
	}
}

func TestLostAddressesAreForgotten(t *testing.T) {
	t.Parallel()
	m := newMember(t, "a")
	node := func(name string) *memberlist.Node {
		l := incarnation{Member: Member{Name: name, Started: time.Now(), State: Ready}}
		if name == "leaver" {
			l.State = Leaving
		}
		return &memberlist.Node{Name: name, Addr: net.IPv4(10, 0, 0, 1), Port: uint16(len(name)), Meta: l.encode()}
	}
	for _, name := range []string{"x", "xx", "leaver"} {
		m.addNode(node(name))
	}
	for _, name := range []string{"x", "xx", "leaver", "unknown"} {
		m.removeNode(node(name))
	}
	m.addNode(node("xx"))
	now := time.Now()
	if lost := m.lostAddresses(now); len(lost) != 1 || lost[0] != "10.0.0.1:1" {
		t.Errorf("lost addresses: %v", lost)
	}
	for i := range 2 * maxLost {
		n := node("many")
		n.Port = uint16(1000 + i)
		m.addNode(n)
		m.removeNode(n)
	}
	if n := len(m.lostAddresses(now)); n != maxLost {
		t.Errorf("%d lost addresses are kept, want %v", n, maxLost)
	}
	if lost := m.lostAddresses(now.Add(lostTTL + time.Minute)); len(lost) != 0 || len(m.lost) != 0 {
		t.Errorf("lost addresses after their TTL: %v", lost)
	}
}

func TestAdvertisedAddress(t *testing.T) {
	t.Parallel()
	dns := resolver(func(host string) []string {
		if host == "me.test" {
			return []string{"fd00::7", "10.0.0.7"}
		}
		return nil
	})
	for _, test := range []struct{ advertise, bind, want string }{
		{"", "10.0.0.1", "10.0.0.1:7946"},
		{"10.0.0.2", "0.0.0.0", "10.0.0.2:7946"},
		{"10.0.0.2:99", "0.0.0.0", "10.0.0.2:99"},
		{"fd00::1", "::", "[fd00::1]:7946"},
		{"me.test:99", "0.0.0.0", "10.0.0.7:99"},
	} {
		m := newMember(t, "a", func(c *Config) { c.Advertise, c.Resolver = test.advertise, dns })
		got, err := m.advertise(testContext(t), netip.MustParseAddr(test.bind), 7946)
		if err != nil || got.String() != test.want {
			t.Errorf("%+v: %v, %v", test, got, err)
		}
	}
	guess, err := newMember(t, "a").advertise(testContext(t), netip.IPv6Unspecified(), 7946)
	if err != nil || guess.Addr().IsUnspecified() || guess.Port() != 7946 {
		t.Errorf("without configuration: %v, %v", guess, err)
	}
}
