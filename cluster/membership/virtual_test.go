package membership

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// These tests run in virtual time and check how long things take, which tests on real sockets cannot
// do on a busy machine.
//
// detectionTime is the longest time until all members have detected a crash: the time until the next
// probe, the probe, the suspicion, and the propagation. If several nodes have crashed, they are probed
// one after another, and each time more slowly.
const (
	detectionTime          = 4 * time.Second
	detectionTimeOfSeveral = 10 * time.Second
)

// propagationTime is the longest time until all members have received new metadata.
const propagationTime = time.Second

// rejoinTime is the longest time until an attempt to rejoin has ended: wait, with its jitter, and the
// attempt.
func rejoinTime(wait time.Duration) time.Duration { return wait*6/5 + streamTimeout }

func TestJoinRetriesWithNewDNSLookups(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, g *virtualCluster) {
		var mu sync.Mutex // guards the following
		var asked []time.Time
		var known []string // by DNS; nil: no such host
		dns := resolver(func(string) []string {
			mu.Lock()
			defer mu.Unlock()
			asked = append(asked, time.Now())
			return slices.Clone(known)
		})
		lookups := func() []time.Time {
			mu.Lock()
			defer mu.Unlock()
			return slices.Clone(asked)
		}
		know := func(addrs ...string) {
			mu.Lock()
			defer mu.Unlock()
			known = addrs
		}
		b := startMember(t, g.node("b", 2, joins("catbird.test"), func(c *Config) { c.Resolver = dns }))
		if !sees("b")(b.View()) {
			t.Fatalf("it sees %+v", b.View().Members())
		}
		advance(time.Minute)
		alone := lookups()
		if n := len(alone); n < 10 || n > 25 {
			t.Fatalf("%d lookups in a minute while alone", n)
		}
		for i, at := range alone[2:] {
			if pause := at.Sub(alone[i+1]); pause < firstRetry*2*4/5 || pause > lastRetry*6/5 {
				t.Errorf("pause %d is %v", i+1, pause)
			}
		}

		know(host(9)) // an address without a node
		advance(time.Minute)
		a := startMember(t, g.node("a", 1))
		know(host(9), host(1))
		awaitFor(t, b, rejoinTime(lastRetry), "a", sees("a", "b"))
		awaitFor(t, a, propagationTime, "b", sees("a", "b"))

		before := len(lookups())
		advance(5 * time.Minute)
		if n := len(lookups()) - before; n < 8 || n > 13 {
			t.Errorf("%d lookups in five minutes while seeing another member", n)
		}
	})
}

func TestStatesPropagate(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, g *virtualCluster) {
		all := g.cluster("a", "b", "c")
		b := all[1]
		for _, state := range []State{Ready, Leaving} {
			b.SetState(state)
			for _, m := range all {
				awaitFor(t, m, propagationTime, "b "+state.String(), func(r *View) bool {
					seen, _ := r.Member("b")
					return seen.State == state && slices.Contains(r.Ready(), "b") == (state == Ready)
				})
			}
		}
		if err := b.Leave(testContext(t)); err != nil {
			t.Fatal(err)
		}
		for _, m := range []*Gossip{all[0], all[2]} {
			awaitFor(t, m, propagationTime, "b gone", sees("a", "c"))
			if lost := m.lostAddresses(time.Now()); len(lost) != 0 {
				t.Errorf("a member that has left is still looked for at %v", lost)
			}
		}
	})
}

func TestCrashDetectionTime(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, g *virtualCluster) {
		all := g.cluster("a", "b", "c", "d")
		stopMember(t, all[3])
		for _, m := range all[:3] {
			awaitFor(t, m, detectionTime, "d gone", sees("a", "b", "c"))
			if lost := m.lostAddresses(time.Now()); !slices.Equal(lost, []string{gossipAt(4)}) {
				t.Errorf("%s looks for %v", m.cfg.Name, lost)
			}
		}
		if testing.Short() {
			return // simulating gossip for that long takes many seconds
		}
		advance(lostTTL + time.Minute)
		if targets := all[1].targets(testContext(t)); len(targets) != 0 {
			t.Errorf("after the TTL it still looks for %v", targets)
		}
	})
}

// A node that pauses for less time than it has to refute a suspicion stays in the views of
// others. Gossip chooses whom it informs at random, so a refutation can be late now and then.
func TestShortPauseIsTolerated(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, g *virtualCluster) {
		all := g.cluster("a", "b", "c")
		advance(10 * time.Second)
		changes, cancel := all[0].Subscribe()
		defer cancel()
		noticed := 0
		for range 20 {
			g.faults.split(all[2:])
			advance(probeInterval)
			g.faults.split()
			advance(10 * time.Second)
			select {
			case <-changes:
				noticed++
			default:
			}
		}
		if noticed > 1 {
			t.Errorf("%d of 20 short pauses changed the view", noticed)
		}
	})
}

// An isolated node keeps trying to rejoin, also if it has no addresses to join.
func TestIsolatedNodeRejoins(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, g *virtualCluster) {
		all := g.cluster("a", "b", "c")
		first := all[0] // has no addresses to join but its own
		for _, away := range []time.Duration{10 * time.Second, 5 * time.Minute} {
			g.faults.split(all[:1])
			awaitFor(t, first, detectionTimeOfSeveral, "isolation", sees("a"))
			awaitFor(t, all[1], detectionTimeOfSeveral, "the others", sees("b", "c"))
			advance(away)
			g.faults.split()
			for _, m := range all {
				awaitFor(t, m, rejoinTime(lastRetry), "everybody", sees("a", "b", "c"))
			}
		}
	})
}

// The two halves of a cluster find each other again: through the addresses of lost members while these
// are kept, and always through the configured ones.
func TestPartitionedHalvesMerge(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, g *virtualCluster) {
		all := g.cluster("a", "b", "c", "d")
		durations := []time.Duration{time.Minute}
		if !testing.Short() {
			durations = append(durations, lostTTL+time.Minute)
		}
		for _, away := range durations {
			g.faults.split(all[:2], all[2:])
			for i, m := range all {
				awaitFor(t, m, detectionTimeOfSeveral, "its half", sees([]string{"a", "c"}[i/2], []string{"b", "d"}[i/2]))
			}
			advance(away)
			for _, m := range all {
				if n := len(m.View().Members()); n != 2 {
					t.Errorf("%s sees %d", m.cfg.Name, n)
				}
			}
			g.faults.split()
			for _, m := range all {
				awaitFor(t, m, rejoinTime(defaultRejoinInterval)+propagationTime, "everybody", sees("a", "b", "c", "d"))
			}
		}
	})
}

func TestDuplicateNameIsRefusedQuickly(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, g *virtualCluster) {
		all := g.cluster("a", "b")
		before, _ := all[0].View().Member("b")
		began := time.Now()
		err := g.node("b", 3, joins(gossipAt(1))).Start(testContext(t))
		var taken *NameTakenError
		if !errors.As(err, &taken) || taken.GossipAddress != gossipAt(2) {
			t.Fatalf("the second b: %v", err)
		}
		if took := time.Since(began); took > propagationTime+leaveTimeout {
			t.Errorf("that took %v", took)
		}
		advance(time.Minute)
		if after, _ := all[0].View().Member("b"); after != before || all[1].Err() != nil {
			t.Errorf("b was %+v, is %+v, evicted: %v", before, after, all[1].Err())
		}
	})
}

// A node restarts at another address before its crash was detected. Its old port refuses connections,
// so no node waits for a response from it.
func TestRestartAtAnotherAddressBeforeDetection(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, g *virtualCluster) {
		all := g.cluster("a", "b", "c")
		stopMember(t, all[1])
		began := time.Now()
		again := startMember(t, g.node("b", 4, joins(gossipAt(1))))
		if took := time.Since(began); took > propagationTime {
			t.Errorf("Start took %v", took)
		}
		for _, m := range []*Gossip{all[0], all[2], again} {
			awaitFor(t, m, propagationTime, "b at its new address", seesAt("b", gossipAt(4)))
			awaitFor(t, m, propagationTime, "three members", sees("a", "b", "c"))
		}
		advance(time.Minute) // the crash of the old incarnation is detected, which changes nothing
		if !seesAt("b", gossipAt(4))(all[0].View()) || again.Err() != nil {
			t.Errorf("later a sees %+v; the new b: %v", all[0].View().Members(), again.Err())
		}
	})
}

// If the old incarnation does not respond at all, the new one waits for the timeout and then replaces
// it, even if its clock is behind. The old one stops as soon as it sees others again.
func TestYoungerIncarnationWins(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, g *virtualCluster) {
		a := startMember(t, g.node("a", 1))
		old := g.node("b", 2, joins(gossipAt(1)))
		old.change(func(l *incarnation) { l.Started = l.Started.Add(time.Hour) })
		startMember(t, old)
		await(t, a, "b", sees("a", "b"))
		g.faults.split([]*Gossip{old})

		began := time.Now()
		young := startMember(t, g.node("b", 3, joins(gossipAt(1))))
		if took := time.Since(began); took < defaultPingTimeout || took > defaultPingTimeout+propagationTime {
			t.Errorf("Start took %v", took)
		}
		awaitFor(t, a, propagationTime, "the young b", seesAt("b", gossipAt(3)))
		advance(time.Minute)
		if err := old.Err(); err != nil {
			t.Fatalf("evicted during the partition: %v", err)
		}

		g.faults.split()
		select {
		case <-old.Evicted():
		case <-time.After(rejoinTime(lastRetry) + defaultPingTimeout):
			t.Fatal("the old b was not evicted")
		}
		var taken *NameTakenError
		if !errors.As(old.Err(), &taken) || taken.GossipAddress != gossipAt(3) {
			t.Errorf("error %v", old.Err())
		}
		advance(time.Minute)
		if young.Err() != nil || !seesAt("b", gossipAt(3))(a.View()) {
			t.Errorf("the young b: %v; a sees %+v", young.Err(), a.View().Members())
		}
	})
}

// The longest possible metadata is propagated completely.
func TestLongestMetadataPropagates(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, g *virtualCluster) {
		name := strings.Repeat("n", maxName)
		a := startMember(t, g.node("a", 1))
		b := startMember(t, g.node(name, 2, joins(gossipAt(1)), func(c *Config) {
			c.InternalAddress = strings.Repeat("h", maxAddress-len(":8081")) + ":8081"
			c.Version, c.ActorsEnabled, c.RolloutPercent = strings.Repeat("v", maxVersion), true, 100
		}))
		b.SetState(Ready)
		awaitFor(t, a, propagationTime, "the complete metadata", func(r *View) bool {
			seen, ok := r.Member(name)
			return ok && seen == b.View().Self() && seen.State == Ready
		})
	})
}
