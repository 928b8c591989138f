package membership

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestDuplicateNameIsRefused(t *testing.T) {
	t.Parallel()
	all := startGroup(t, "a", "b")
	all[1].SetState(Ready)
	awaitView(t, all[0], "b ready", func(v *View) bool { return len(v.Ready()) == 1 })
	before, _ := all[0].View().Member("b")
	changes, cancel := all[0].Subscribe()
	defer cancel()

	err := newMember(t, "b", withSeeds(all[0])).Start(testContext(t))
	var taken *NameTakenError
	if !errors.As(err, &taken) {
		t.Fatalf("the second b started: %v", err)
	}
	if taken.Name != "b" || taken.GossipAddress != gossipAddress(all[1]) || taken.InternalAddress != "10.0.0.1:8081" {
		t.Errorf("error %+v, want the name and addresses of the first b", err)
	}
	if text := err.Error(); !strings.Contains(text, `"b"`) || !strings.Contains(text, gossipAddress(all[1])) {
		t.Errorf("error %q, want it to contain the name and address of the first b", text)
	}
	// Metadata arrives in order: a would see the duplicate before d.
	startMember(t, newMember(t, "d", withSeeds(all[0])))
	awaitView(t, all[0], "d", sees("a", "b", "d"))
	<-changes
	if after, _ := all[0].View().Member("b"); after != before {
		t.Errorf("b was %+v, is %+v", before, after)
	}
	if all[1].Err() != nil {
		t.Errorf("the first b was evicted: %v", all[1].Err())
	}
}

// Two nodes with one name that start at the same moment may not see each other at first. One of
// them keeps running.
func TestDuplicateNamesStartedTogether(t *testing.T) {
	t.Parallel()
	seed := startMember(t, newMember(t, "a"))
	both := []*Gossip{newMember(t, "b", withSeeds(seed)), newMember(t, "b", withSeeds(seed))}
	var wg sync.WaitGroup
	errs := make([]error, len(both))
	for i, m := range both {
		wg.Go(func() { errs[i] = m.Start(testContext(t)) })
	}
	wg.Wait()
	if errs[0] != nil && errs[1] != nil {
		t.Fatalf("both were refused: %v; %v", errs[0], errs[1])
	}
	if errs[0] == nil && errs[1] == nil {
		select {
		case <-both[0].Evicted():
		case <-both[1].Evicted():
		case <-testContext(t).Done():
			t.Fatal("neither node was evicted")
		}
	}
	survivor := both[0]
	if errs[0] != nil || both[0].Err() != nil {
		survivor = both[1]
	}
	awaitView(t, seed, "the surviving b", seesAt("b", gossipAddress(survivor)))
}

// A node that was replaced during a network partition stops when the partition heals.
func TestReplacedIncarnationIsEvicted(t *testing.T) {
	t.Parallel()
	var partitions partitioner
	a := startMember(t, newMember(t, "a", partitions.install))
	old := startMember(t, newMember(t, "b", partitions.install, withSeeds(a)))
	awaitView(t, a, "b", sees("a", "b"))
	partitions.split([]*Gossip{old})
	awaitView(t, old, "isolation", sees("b"))

	replacement := newMember(t, "b", partitions.install, withSeeds(a))
	replacement.pingTimeout = 500 * time.Millisecond // there will be no response
	startMember(t, replacement)
	awaitView(t, a, "the new b", seesAt("b", gossipAddress(replacement)))
	if err := old.Err(); err != nil {
		t.Fatalf("evicted during the partition: %v", err)
	}
	partitions.split()
	select {
	case <-old.Evicted():
	case <-testContext(t).Done():
		t.Fatal("the old b was not evicted")
	}
	var taken *NameTakenError
	if !errors.As(old.Err(), &taken) || taken.GossipAddress != gossipAddress(replacement) {
		t.Errorf("error %v, want a NameTakenError with the address of the new b", old.Err())
	}
	awaitView(t, a, "only the new b", seesAt("b", gossipAddress(replacement))) // a may see both for a moment
	if replacement.Err() != nil {
		t.Errorf("the new b: %v", replacement.Err())
	}
}

// A node that starts alone and later contacts a cluster in which its name is taken must stop, even if
// it is older.
func TestDuplicateThatJoinsLaterIsEvicted(t *testing.T) {
	t.Parallel()
	var partitions partitioner
	all := []*Gossip{startMember(t, newMember(t, "a", partitions.install))}
	all = append(all, startMember(t, newMember(t, "b", partitions.install, withSeeds(all[0]))))
	awaitView(t, all[0], "b", sees("a", "b"))
	partitions.split(all)
	second := startMember(t, newMember(t, "b", partitions.install, withSeeds(all[0])))
	second.updateSelf(func(i *incarnation) { i.Started = i.Started.Add(-time.Hour) })
	if !sees("b")(second.View()) {
		t.Fatalf("the duplicate sees %+v", second.View().Members())
	}
	partitions.split()
	select {
	case <-second.Evicted():
	case <-testContext(t).Done():
		t.Fatalf("the duplicate was not evicted; it sees %+v; the original b: %v, sees %+v",
			second.View().Members(), all[1].Err(), all[1].View().Members())
	}
	if all[1].Err() != nil {
		t.Errorf("the original b was evicted: %v", all[1].Err())
	}
}

func TestInvalidMessagesAreIgnored(t *testing.T) {
	t.Parallel()
	m := newMember(t, "a")
	pending, forget := m.expectPong()
	defer forget()
	good := append([]byte{metadataMarker, kindPing}, pending.nonce[:]...)
	good = append(append(good, 11), "127.0.0.1:9"...)
	for name, message := range map[string][]byte{
		"nothing":               nil,
		"another marker":        append([]byte{0}, good[1:]...),
		"another kind":          append([]byte{metadataMarker, 9}, good[2:]...),
		"short":                 good[:9],
		"no address":            good[:10],
		"long address":          append(append(good[:10:10], 255), good[11:]...),
		"bad address":           append(append(good[:11:11], "127.0.0.1:x"...), m.gossipName...),
		"another incarnation":   append(slices.Clip(good), "a~another"...),
		"unexpected pong":       append([]byte{metadataMarker, kindPong, 1, 2, 3, 4, 5, 6, 7, 8}, *m.metadata.Load()...),
		"pong without metadata": append([]byte{metadataMarker, kindPong}, pending.nonce[:]...),
		"truncated pong":        {metadataMarker, kindPong, pending.nonce[0]},
	} {
		m.handleMessage(message)
		select {
		case received := <-m.received:
			t.Errorf("%s: accepted ping %+v", name, received)
		case <-pending.pong:
			t.Errorf("%s: accepted a pong", name)
		default:
		}
	}
	for range 2 * maxQueuedPings {
		m.handleMessage(append(slices.Clip(good), m.gossipName...))
	}
	if received := <-m.received; received.nonce != pending.nonce || received.from.String() != "127.0.0.1:9" {
		t.Errorf("received %+v", received)
	}
	for range 2 {
		m.handleMessage(append(append([]byte{metadataMarker, kindPong}, pending.nonce[:]...), *m.metadata.Load()...))
	}
	if pong := <-pending.pong; pong.Name != "a" || !pong.unconfirmed {
		t.Errorf("pong %+v", pong)
	}
}

// FuzzHandleMessage feeds arbitrary messages to a node. It must accept only pings that name it and
// have a valid address, and pongs for its own pings.
func FuzzHandleMessage(f *testing.F) {
	m := newMember(f, "a")
	seed := append([]byte{metadataMarker, kindPing, 1, 2, 3, 4, 5, 6, 7, 8, 11}, "127.0.0.1:9"...)
	f.Add(seed)
	f.Add(append(slices.Clip(seed), m.gossipName...))
	f.Add(append([]byte{metadataMarker, kindPong, 1, 2, 3, 4, 5, 6, 7, 8}, *m.metadata.Load()...))
	f.Add([]byte{metadataMarker, kindPing, 1, 2, 3, 4, 5, 6, 7, 8, 255})
	f.Fuzz(func(t *testing.T, message []byte) {
		pending, forget := m.expectPong()
		defer forget()
		m.handleMessage(message)
		select {
		case received := <-m.received:
			if !received.from.IsValid() || !bytes.HasSuffix(message, []byte(m.gossipName)) {
				t.Fatalf("%q was accepted as ping %+v", message, received)
			}
		case pong := <-pending.pong:
			t.Fatalf("%q was accepted as a pong: %+v", message, pong)
		default:
		}
	})
}
