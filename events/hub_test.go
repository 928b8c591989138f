package events

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"catbird/conversation"
	"catbird/persistence"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	alice = "did:plc:alice"
	bob   = "did:plc:bob"
	group = "c1"
)

// fakeDatabase implements Memberships for one conversation.
type fakeDatabase struct {
	mu      sync.Mutex
	members map[string]bool
	left    map[string]int64 // the last seq of former members
	invited string
	epoch   int64
	seq     int64
	rev     int64
	reads   int
	err     error
}

func (d *fakeDatabase) Memberships(_ context.Context, dids, convos []string) ([]persistence.Membership, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reads++
	var out []persistence.Membership
	for _, did := range dids {
		if d.members[did] {
			out = append(out, persistence.Membership{DID: did, Convo: group, Rev: d.rev, Epoch: d.epoch, Seq: d.seq, Invited: did == d.invited})
		} else if seq, left := d.left[did]; left && convos != nil {
			out = append(out, persistence.Membership{DID: did, Convo: group, Rev: d.rev, Seq: seq, Ended: true})
		}
	}
	return out, d.err
}

// write stores a message, after the members in left have left, and returns its batch.
func (d *fakeDatabase) write(left ...string) *conversation.WriteBatch {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.rev++
	d.seq++
	wb := &conversation.WriteBatch{Convo: group, Rev: d.rev, Seq: d.seq, Rows: []conversation.Row{{Kind: conversation.KindApp, Seq: d.seq}}}
	wb.Epoch, wb.Base = d.epoch, conversation.Version{Epoch: d.epoch, Seq: d.seq - 1}
	for _, did := range left {
		d.left[did] = d.seq
		delete(d.members, did)
		wb.Members = append(wb.Members, conversation.MemberChange{DID: did, Left: true, LeftSeq: d.seq})
	}
	return wb
}

// fakeConn is a connection that records its events.
type fakeConn struct {
	mu     sync.Mutex
	events []string
	block  chan struct{} // if not nil, Write blocks until it is closed
	closed bool
}

func (c *fakeConn) Write(events [][]byte) error {
	if c.block != nil {
		<-c.block
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range events {
		c.events = append(c.events, string(e))
	}
	return nil
}

func (c *fakeConn) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
}

// received returns what has arrived since the last call.
func (c *fakeConn) received() string {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	out := strings.Join(c.events, " ")
	c.events = nil
	return out
}

func encodeText(e Event) []byte {
	if e.Kind == Message || e.Kind == Changed || e.Kind == Read {
		return fmt.Appendf(nil, "%s:%d", e.Kind, e.Seq)
	}
	return []byte(e.Kind)
}

type env struct {
	t   *testing.T
	db  *fakeDatabase
	hub *Hub
	s   *Store
}

func newEnv(t *testing.T) *env { return newEnvWith(t, nil) }

func newEnvWith(t *testing.T, channels Channels) *env {
	db := &fakeDatabase{members: map[string]bool{alice: true, bob: true}, left: map[string]int64{}, rev: 10, seq: 5}
	h := New(Config{Store: db, Encode: encodeText, Channels: channels, Logger: slog.New(slog.DiscardHandler)})
	h.Start()
	return &env{t, db, h, NewStore(nil, h)}
}

func (e *env) stop() {
	if err := e.hub.Stop(context.Background()); err != nil {
		e.t.Error(err)
	}
}

func (e *env) subscribe(did string, c *fakeConn) *Subscription {
	e.t.Helper()
	s, err := e.hub.Subscribe(e.t.Context(), did, nil)
	if err != nil {
		e.t.Fatal(err)
	}
	s.Start(c)
	return s
}

func wantEvents(t *testing.T, c *fakeConn, want string) {
	t.Helper()
	if got := c.received(); got != want {
		t.Errorf("received %q, want %q", got, want)
	}
}

func TestMessagesArriveInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, a, b := newEnv(t), &fakeConn{}, &fakeConn{}
		defer e.stop()
		defer e.subscribe(alice, a).Close()
		defer e.subscribe(bob, b).Close()
		first, second, third := e.db.write(), e.db.write(), e.db.write()
		e.s.publish(second) // overtakes the first
		wantEvents(t, a, "ready")
		e.s.publish(third)
		e.s.publish(first)
		e.s.publish(second)
		wantEvents(t, a, "message:6 message:7 message:8")
		wantEvents(t, b, "ready message:6 message:7 message:8")
		time.Sleep(time.Minute)
		wantEvents(t, a, "")
	})
}

func TestLostNotificationIsAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, a := newEnv(t), &fakeConn{}
		defer e.stop()
		defer e.subscribe(alice, a).Close()
		e.db.write()
		e.s.publish(e.db.write())
		wantEvents(t, a, "ready")
		time.Sleep(gapTimeout)
		wantEvents(t, a, "convo changed:7")
		e.s.publish(e.db.write())
		wantEvents(t, a, "message:8")

		// Without a later notification, the periodic comparison finds it.
		e.db.write()
		time.Sleep(compareInterval + time.Second)
		wantEvents(t, a, "convo changed:9")
	})
}

// sessionChurnStore reports a different live session on each call.
type sessionChurnStore struct{ persistence.Store }

func (sessionChurnStore) LiveSessions(context.Context) ([]persistence.Session, error) {
	return []persistence.Session{{ID: rand.Text()}}, nil
}

func TestLossesOfACrashedNodeAreAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, a := newEnv(t), &fakeConn{}
		defer e.stop()
		defer e.subscribe(alice, a).Close()
		e.db.write()
		store := NewStore(sessionChurnStore{}, e.hub)
		for range 2 {
			if _, err := store.LiveSessions(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		wantEvents(t, a, "ready convo changed:6")
	})
}

// replayingStore reports every request as already executed.
type replayingStore struct{ persistence.Store }

func (replayingStore) Lookup(_ context.Context, convos []string, _ []persistence.RequestKey) ([]*conversation.PriorResult, error) {
	return []*conversation.PriorResult{{}}, nil
}

func TestRetryAnnouncesWhatWasStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, a := newEnv(t), &fakeConn{}
		defer e.stop()
		defer e.subscribe(alice, a).Close()
		e.db.write() // by a node that crashed before it published the write
		if _, err := NewStore(replayingStore{}, e.hub).Lookup(t.Context(), []string{group}, make([]persistence.RequestKey, 1)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		wantEvents(t, a, "ready convo changed:6")
	})
}

func TestEphemeralDoesNotOvertakeRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, a, b := newEnv(t), &fakeConn{}, &fakeConn{}
		defer e.stop()
		defer e.subscribe(alice, a).Close()
		defer e.subscribe(bob, b).Close()
		send := func(sender string) {
			t.Helper()
			if err := e.hub.SendEphemeral(t.Context(), group, sender, []byte("typing")); err != nil {
				t.Fatal(err)
			}
		}
		send(alice)
		wantEvents(t, b, "ready ephemeral")
		removal := e.db.write(bob)
		send(alice)
		wantEvents(t, b, "")
		e.s.publish(removal)
		send(alice)
		send(bob)
		wantEvents(t, b, "convo message:6")
		wantEvents(t, a, "ready ephemeral convo message:6 ephemeral")
	})
}

// brokenChannels fails to publish any message.
type brokenChannels struct{}

func (brokenChannels) Publish(context.Context, []string, [][]byte) (bool, error) {
	return false, errors.New("no connection")
}
func (brokenChannels) Up() bool                                          { return true }
func (brokenChannels) NoReceivers(context.Context, []string) bool        { return false }
func (brokenChannels) Join(context.Context, []string) error              { return nil }
func (brokenChannels) Leave(context.Context, []string)                   {}
func (brokenChannels) Run(ctx context.Context, _ func([]byte), _ func()) { <-ctx.Done() }

func TestSubscribersOfThisNodeNeedNoChannels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, a := newEnvWith(t, brokenChannels{}), &fakeConn{}
		defer e.stop()
		defer e.subscribe(alice, a).Close()
		reads := e.db.reads
		e.s.publish(e.db.write())
		wantEvents(t, a, "ready message:6")
		time.Sleep(time.Minute)
		wantEvents(t, a, "")
		if n := e.db.reads - reads; n > 0 {
			t.Errorf("%d comparisons with the database while nothing can be published, want 0", n)
		}
	})
}

func TestFormerMemberReceivesNothing(t *testing.T) {
	for _, lost := range []bool{false, true} {
		t.Run(fmt.Sprintf("lost=%v", lost), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e, a, b := newEnv(t), &fakeConn{}, &fakeConn{}
				defer e.stop()
				defer e.subscribe(alice, a).Close()
				defer e.subscribe(bob, b).Close()
				removal, after := e.db.write(bob), e.db.write()
				e.s.publish(after)
				if !lost {
					e.s.publish(removal)
				}
				synctest.Wait()
				time.Sleep(time.Second)
				if lost {
					wantEvents(t, b, "ready convo changed:6")
					wantEvents(t, a, "ready convo changed:7")
				} else {
					wantEvents(t, b, "ready convo message:6")
					wantEvents(t, a, "ready convo message:6 message:7")
				}
				e.s.publish(e.db.write())
				wantEvents(t, b, "")
				wantEvents(t, a, "message:8")
			})
		})
	}
}

func TestNewMemberIsAdded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, c := newEnv(t), &fakeConn{}
		defer e.stop()
		const carol = "did:plc:carol"
		s := e.subscribe(carol, c)
		defer s.Close()
		e.s.publish(e.db.write())
		wantEvents(t, c, "ready")
		wb := e.db.write()
		e.db.members[carol] = true
		wb.Members = []conversation.MemberChange{{DID: carol, Joined: true, JoinedSeq: wb.Seq}}
		wb.Welcomes = []conversation.Welcome{{Recipients: []conversation.Recipient{{DID: carol}}}}
		e.s.publish(wb)
		wantEvents(t, c, "welcome changed:7")
		e.s.publish(e.db.write())
		wantEvents(t, c, "message:8")
	})
}

func TestSlowSubscriberReceivesSummary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, slow, fast := newEnv(t), &fakeConn{block: make(chan struct{})}, &fakeConn{}
		defer e.stop()
		defer e.subscribe(alice, slow).Close()
		defer e.subscribe(bob, fast).Close()
		synctest.Wait()
		const n = 3 * maxPending
		for range n {
			e.s.publish(e.db.write())
			synctest.Wait()
		}
		close(slow.block)
		wantEvents(t, slow, fmt.Sprintf("ready changed:%d", 5+n))
		if got := strings.Count(fast.received(), "message"); got != n {
			t.Errorf("the other subscriber received %d of %d messages", got, n)
		}
		e.s.publish(e.db.write())
		wantEvents(t, slow, fmt.Sprintf("message:%d", 6+n))
	})
}

func TestSubscribeWithoutDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnv(t)
		defer e.stop()
		e.db.err = persistence.ErrUnavailable
		if _, err := e.hub.Subscribe(t.Context(), alice, nil); err == nil {
			t.Fatal("subscribed without the database")
		}
		synctest.Wait()
		if e.hub.Subscriptions() != 0 {
			t.Error("a failed subscription stays registered")
		}
	})
}

func TestUnusedConversationsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnv(t)
		defer e.stop()
		s := e.subscribe(alice, &fakeConn{})
		s.Close()
		s.Close()
		synctest.Wait()
		if len(e.hub.convos)+len(e.hub.accounts) != 0 {
			t.Errorf("%d conversations and %d accounts are left", len(e.hub.convos), len(e.hub.accounts))
		}
	})
}

func TestStopEndsSubscriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, c := newEnv(t), &fakeConn{}
		s := e.subscribe(alice, c)
		synctest.Wait()
		go func() { // the reader of the connection
			for !c.isClosed() {
				time.Sleep(time.Millisecond)
			}
			s.Close()
		}()
		e.stop()
		if _, err := e.hub.Subscribe(t.Context(), alice, nil); conversation.CodeOf(err) != conversation.Draining {
			t.Errorf("subscribing to a stopped hub: got %v, want Draining", err)
		}
	})
}

func (c *fakeConn) isClosed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

func TestNotificationEncoding(t *testing.T) {
	t.Parallel()
	wb := &conversation.WriteBatch{Convo: group, Rev: 3, Epoch: 2, Seq: 9, Rows: []conversation.Row{
		{ID: "1", Sender: alice, Kind: conversation.KindApp, Epoch: 2, Seq: 8, Ciphertext: []byte{1, 2}, At: time.UnixMicro(5).UTC()},
		{ID: "2", Sender: alice, Kind: conversation.KindApp, Epoch: 2, Seq: 9, Ciphertext: make([]byte, MaxCiphertext+1)},
	}}
	n := notificationOf(wb)
	b, err := n.encode(new(bytes.Buffer))
	if err != nil {
		t.Fatal(err)
	}
	got, err := decode(b)
	if err != nil {
		t.Fatal(err)
	}
	first, second := got.Rows[0].event(group), got.Rows[1].event(group)
	if got.Rev != 3 || first.Row.ID != "1" || !first.Row.At.Equal(wb.Rows[0].At) || !slices.Equal(first.Row.Ciphertext, []byte{1, 2}) {
		t.Errorf("decoded %+v", got)
	}
	if !second.Large || second.Row.Ciphertext != nil {
		t.Error("the event includes a large ciphertext")
	}
}

func TestSubscriptionsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnv(t)
		defer e.stop()
		e.hub.cfg.MaxSubscriptions = maxSubscriptions + 1
		expectRefusal := func(did string) {
			if _, err := e.hub.Subscribe(t.Context(), did, nil); conversation.CodeOf(err) != conversation.Overloaded {
				t.Fatalf("subscribing as %s: got %v, want Overloaded", did, err)
			}
		}
		for i := range maxSubscriptions {
			defer e.subscribe(fmt.Sprint(alice, "#", i), &fakeConn{}).Close()
		}
		expectRefusal(alice)
		last := e.subscribe(bob, &fakeConn{})
		expectRefusal(bob)
		last.Close()
		e.subscribe(bob, &fakeConn{}).Close()
	})
}

// A comparison sees the removal in the database before its notification arrives.
func TestComparisonDoesNotOvertakeTheRemovingCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, b := newEnv(t), &fakeConn{}
		defer e.stop()
		defer e.subscribe(bob, b).Close()
		removal := e.db.write(bob)
		e.hub.compareAll()
		wantEvents(t, b, "ready")
		e.s.publish(removal)
		e.s.publish(e.db.write())
		wantEvents(t, b, "convo message:6")
	})
}

// countingChannels counts the checks for receivers and the published messages.
type countingChannels struct {
	brokenChannels
	checks, published atomic.Int64
	received          atomic.Bool
}

func (c *countingChannels) NoReceivers(context.Context, []string) bool {
	c.checks.Add(1)
	return !c.received.Load()
}

func (c *countingChannels) Publish(_ context.Context, _ []string, messages [][]byte) (bool, error) {
	c.published.Add(int64(len(messages)))
	return c.received.Load(), nil
}

func TestPublisherPausesOnlyWithoutReceivers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		channels := &countingChannels{}
		e := newEnvWith(t, channels)
		defer e.stop()
		for _, want := range []struct {
			received          bool
			checks, published int64
		}{{false, 1, 0}, {true, 1, 10}, {false, 1, 0}} {
			time.Sleep(unusedAfter + time.Second)
			channels.checks.Store(0)
			channels.received.Store(want.received)
			for range 10 {
				e.s.publish(e.db.write())
				synctest.Wait()
			}
			if checks, published := channels.checks.Load(), channels.published.Swap(0); checks != want.checks || published != want.published {
				t.Errorf("%d checks and %d messages, want %+v", checks, published, want)
			}
		}
	})
}

func TestHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, with, without := newEnv(t), &fakeConn{}, &fakeConn{}
		defer e.stop()
		defer e.subscribe(bob, without).Close()
		s, err := e.hub.Subscribe(t.Context(), alice, nil)
		if err != nil {
			t.Fatal(err)
		}
		s.StartWithHeartbeat(with, 10*time.Second)
		time.Sleep(25 * time.Second)
		wantEvents(t, with, "ready heartbeat heartbeat")
		wantEvents(t, without, "ready")
		s.Close()
		time.Sleep(time.Minute)
		wantEvents(t, with, "")
	})
}
