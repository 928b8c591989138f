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

// rejoinTime is the longest time until an attempt to rejoin has finished: the wait with its jitter,
// plus the attempt itself.
func rejoinTime(wait time.Duration) time.Duration { return wait*6/5 + streamTimeout }

func TestJoinRetriesWithNewDNSLookups(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, vc *virtualCluster) {
		var mu sync.Mutex // guards the following
		var lookupTimes []time.Time
		var known []string // by DNS; nil: no such host
		dns := resolver(func(string) []string {
			mu.Lock()
			defer mu.Unlock()
			lookupTimes = append(lookupTimes, time.Now())
			return slices.Clone(known)
		})
		lookups := func() []time.Time {
			mu.Lock()
			defer mu.Unlock()
			return slices.Clone(lookupTimes)
		}
		setAddresses := func(addrs ...string) {
			mu.Lock()
			defer mu.Unlock()
			known = addrs
		}
		b := startMember(t, vc.node("b", 2, withSeedAddresses("catbird.test"), func(c *Config) { c.Resolver = dns }))
		if !sees("b")(b.View()) {
			t.Fatalf("it sees %+v", b.View().Members())
		}
		advance(time.Minute)
		alone := lookups()
		if n := len(alone); n < 10 || n > 25 {
			t.Fatalf("%d lookups in a minute while alone", n)
		}
		for i, at := range alone[2:] {
			if pause := at.Sub(alone[i+1]); pause < minRetryDelay*2*4/5 || pause > maxRetryDelay*6/5 {
				t.Errorf("pause %d is %v", i+1, pause)
			}
		}

		setAddresses(host(9)) // an address without a node
		advance(time.Minute)
		a := startMember(t, vc.node("a", 1))
		setAddresses(host(9), host(1))
		awaitViewWithin(t, b, rejoinTime(maxRetryDelay), "a", sees("a", "b"))
		awaitViewWithin(t, a, propagationTime, "b", sees("a", "b"))

		before := len(lookups())
		advance(5 * time.Minute)
		if n := len(lookups()) - before; n < 8 || n > 13 {
			t.Errorf("%d lookups in five minutes while seeing another member", n)
		}
	})
}

func TestStatesPropagate(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, vc *virtualCluster) {
		all := vc.cluster("a", "b", "c")
		b := all[1]
		for _, state := range []State{Ready, Leaving} {
			b.SetState(state)
			for _, m := range all {
				awaitViewWithin(t, m, propagationTime, "b "+state.String(), func(v *View) bool {
					seen, _ := v.Member("b")
					return seen.State == state && slices.Contains(v.Ready(), "b") == (state == Ready)
				})
			}
		}
		b.Leave(testContext(t))
		for _, m := range []*Gossip{all[0], all[2]} {
			awaitViewWithin(t, m, propagationTime, "b gone", sees("a", "c"))
			if lost := m.lostAddresses(time.Now()); len(lost) != 0 {
				t.Errorf("a member that has left is still looked for at %v", lost)
			}
		}
	})
}

// A message that gossip does not deliver waits for the next exchange of all states, which takes many seconds.
func TestStatesReachEveryNodeOfNine(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, vc *virtualCluster) {
		all := vc.cluster("a", "b", "c", "d", "e", "f", "g", "h", "i")
		for _, changed := range all {
			changed.SetState(Ready)
			advance(propagationTime)
			for _, m := range all {
				if !slices.Contains(m.View().Ready(), changed.cfg.Name) {
					t.Errorf("%s does not see that %s is ready", m.cfg.Name, changed.cfg.Name)
				}
			}
		}
	})
}

func TestCrashDetectionTime(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, vc *virtualCluster) {
		all := vc.cluster("a", "b", "c", "d")
		stopMember(t, all[3])
		for _, m := range all[:3] {
			awaitViewWithin(t, m, detectionTime, "d gone", sees("a", "b", "c"))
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
// others. Gossip picks its recipients at random, so a refutation is occasionally late.
func TestShortPauseIsTolerated(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, vc *virtualCluster) {
		all := vc.cluster("a", "b", "c")
		advance(10 * time.Second)
		changes, cancel := all[0].Subscribe()
		defer cancel()
		noticed := 0
		for range 20 {
			vc.partitioner.split(all[2:])
			advance(probeInterval)
			vc.partitioner.split()
			advance(10 * time.Second)
			select {
			case <-changes:
				noticed++
			default:
			}
		}
		if noticed > 1 {
			t.Errorf("%d of 20 short pauses changed the view, want at most 1", noticed)
		}
	})
}

// An isolated node keeps trying to rejoin, even if it has no addresses to join.
func TestIsolatedNodeRejoins(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, vc *virtualCluster) {
		all := vc.cluster("a", "b", "c")
		first := all[0] // has no addresses to join but its own
		for _, outage := range []time.Duration{10 * time.Second, 5 * time.Minute} {
			vc.partitioner.split(all[:1])
			awaitViewWithin(t, first, detectionTimeOfSeveral, "isolation", sees("a"))
			awaitViewWithin(t, all[1], detectionTimeOfSeveral, "the others", sees("b", "c"))
			advance(outage)
			vc.partitioner.split()
			for _, m := range all {
				awaitViewWithin(t, m, rejoinTime(maxRetryDelay), "all members", sees("a", "b", "c"))
			}
		}
	})
}

// The two halves of a cluster find each other again: through the addresses of lost members while these
// are kept, and always through the configured ones.
func TestPartitionedHalvesMerge(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, vc *virtualCluster) {
		all := vc.cluster("a", "b", "c", "d")
		durations := []time.Duration{time.Minute}
		if !testing.Short() {
			durations = append(durations, lostTTL+time.Minute)
		}
		for _, outage := range durations {
			vc.partitioner.split(all[:2], all[2:])
			for i, m := range all {
				awaitViewWithin(t, m, detectionTimeOfSeveral, "its half", sees([]string{"a", "c"}[i/2], []string{"b", "d"}[i/2]))
			}
			advance(outage)
			for _, m := range all {
				if n := len(m.View().Members()); n != 2 {
					t.Errorf("%s sees %d", m.cfg.Name, n)
				}
			}
			vc.partitioner.split()
			for _, m := range all {
				awaitViewWithin(t, m, rejoinTime(defaultRejoinInterval)+propagationTime, "all members", sees("a", "b", "c", "d"))
			}
		}
	})
}

func TestDuplicateNameIsRefusedQuickly(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, vc *virtualCluster) {
		all := vc.cluster("a", "b")
		before, _ := all[0].View().Member("b")
		began := time.Now()
		err := vc.node("b", 3, withSeedAddresses(gossipAt(1))).Start(testContext(t))
		var taken *NameTakenError
		if !errors.As(err, &taken) || taken.GossipAddress != gossipAt(2) {
			t.Fatalf("the second b: %v", err)
		}
		if took := time.Since(began); took > propagationTime+leaveTimeout {
			t.Errorf("Start took %v, want at most %v", took, propagationTime+leaveTimeout)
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
	inVirtualTime(t, func(t *testing.T, vc *virtualCluster) {
		all := vc.cluster("a", "b", "c")
		stopMember(t, all[1])
		began := time.Now()
		restarted := startMember(t, vc.node("b", 4, withSeedAddresses(gossipAt(1))))
		if took := time.Since(began); took > propagationTime {
			t.Errorf("Start took %v, want at most %v", took, propagationTime)
		}
		for _, m := range []*Gossip{all[0], all[2], restarted} {
			awaitViewWithin(t, m, propagationTime, "b at its new address", seesAt("b", gossipAt(4)))
			awaitViewWithin(t, m, propagationTime, "three members", sees("a", "b", "c"))
		}
		advance(time.Minute) // the crash of the old incarnation is detected, which changes nothing
		if !seesAt("b", gossipAt(4))(all[0].View()) || restarted.Err() != nil {
			t.Errorf("later a sees %+v; the new b: %v", all[0].View().Members(), restarted.Err())
		}
	})
}

// If the old incarnation does not respond at all, the new one waits for the timeout and then replaces
// it, even if its clock is behind. The old one stops as soon as it sees others again.
func TestNewerIncarnationWins(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, vc *virtualCluster) {
		a := startMember(t, vc.node("a", 1))
		old := vc.node("b", 2, withSeedAddresses(gossipAt(1)))
		old.updateSelf(func(i *incarnation) { i.Started = i.Started.Add(time.Hour) })
		startMember(t, old)
		awaitView(t, a, "b", sees("a", "b"))
		vc.partitioner.split([]*Gossip{old})

		began := time.Now()
		replacement := startMember(t, vc.node("b", 3, withSeedAddresses(gossipAt(1))))
		if took := time.Since(began); took < defaultPingTimeout || took > defaultPingTimeout+propagationTime {
			t.Errorf("Start took %v", took)
		}
		awaitViewWithin(t, a, propagationTime, "the new b", seesAt("b", gossipAt(3)))
		advance(time.Minute)
		if err := old.Err(); err != nil {
			t.Fatalf("evicted during the partition: %v", err)
		}

		vc.partitioner.split()
		select {
		case <-old.Evicted():
		case <-time.After(rejoinTime(maxRetryDelay) + defaultPingTimeout):
			t.Fatal("the old b was not evicted")
		}
		var taken *NameTakenError
		if !errors.As(old.Err(), &taken) || taken.GossipAddress != gossipAt(3) {
			t.Errorf("error %v, want a NameTakenError with the address of the new b", old.Err())
		}
		advance(time.Minute)
		if replacement.Err() != nil || !seesAt("b", gossipAt(3))(a.View()) {
			t.Errorf("the new b: %v; a sees %+v", replacement.Err(), a.View().Members())
		}
	})
}

// The longest possible metadata is propagated completely.
func TestLongestMetadataPropagates(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, vc *virtualCluster) {
		name := strings.Repeat("n", maxName)
		a := startMember(t, vc.node("a", 1))
		b := startMember(t, vc.node(name, 2, withSeedAddresses(gossipAt(1)), func(c *Config) {
			c.InternalAddress = strings.Repeat("h", maxAddress-len(":8081")) + ":8081"
			c.Version, c.ActorsEnabled, c.RolloutPercent = strings.Repeat("v", maxVersion), true, 100
		}))
		b.SetState(Ready)
		awaitViewWithin(t, a, propagationTime, "the complete metadata", func(v *View) bool {
			seen, ok := v.Member(name)
			return ok && seen == b.View().Self() && seen.State == Ready
		})
	})
}
