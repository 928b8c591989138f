package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/ctxwait"
	"catbird/test/faults"
)

// subscriber records the events of one account at one node. It reconnects until the run ends.
type subscriber struct {
	did, node string

	invited atomic.Bool                    // there may be a conversation to accept
	conn    atomic.Pointer[catbird.Events] // the latest connection; nil before the first

	mu     sync.Mutex
	events []receivedEvent
}

// receivedEvent is an event that a subscriber received. For a ready event, seq is the lastSeq that
// the subscriber read afterward.
type receivedEvent struct {
	at          time.Duration
	connection  int
	kind, convo string
	seq         int64
}

// subscribe distributes subscriptions of all accounts over the nodes.
func (r *run) subscribe(ctx context.Context) error {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	r.closers = append(r.closers, func() error {
		cancel()
		running.Wait()
		return nil
	})
	for i, did := range r.traffic.Accounts() {
		s := &subscriber{did: did, node: faults.Nodes[i%len(faults.Nodes)]}
		api, err := catbird.New(catbird.Config{
			BaseURLs: []string{"http://" + s.node}, HTTP: &http.Client{Transport: r.cluster.Transport()}, Token: signToken, Attempts: 1, AttemptTimeout: 2 * time.Second,
		})
		if err != nil {
			return err
		}
		r.subscribers = append(r.subscribers, s)
		running.Go(func() {
			for ctxwait.Sleep(ctx, 500*time.Millisecond) {
				if s.invited.Swap(false) && acceptAll(ctx, api.As(did)) != nil {
					s.invited.Store(true)
				}
			}
		})
		running.Go(func() {
			for connection := 0; ctx.Err() == nil; connection++ {
				s.receive(ctx, api.As(did), connection, r.history.Now)
				ctxwait.Sleep(ctx, 500*time.Millisecond)
			}
		})
	}
	return nil
}

// subscriptionOf returns the connection for an account's next read mark. For every other mark it returns nil,
// so that both paths are checked.
func (r *run) subscriptionOf(did string) *catbird.Events {
	i := slices.IndexFunc(r.subscribers, func(s *subscriber) bool { return s.did == did })
	if i < 0 || rand.N(2) == 0 {
		return nil
	}
	return r.subscribers[i].conn.Load()
}

func acceptAll(ctx context.Context, as *catbird.Caller) error {
	page, err := as.GetInvitations(ctx, 100, "")
	for _, c := range page.Conversations {
		err = errors.Join(err, as.AcceptConvo(ctx, c.ID))
	}
	return err
}

// receive records the events of one connection until it fails, which is common during faults.
func (s *subscriber) receive(ctx context.Context, as *catbird.Caller, connection int, now func() time.Duration) {
	record := func(kind, convo string, seq int64) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.events = append(s.events, receivedEvent{now(), connection, kind, convo, seq})
	}
	setupCtx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	conn, err := as.OpenEvents(setupCtx, catbird.WithHeartbeat, catbird.WithCalls)
	if err != nil {
		return
	}
	defer conn.Close()
	s.conn.Store(conn)
	defer context.AfterFunc(ctx, conn.Close)()
	for e, err := conn.Next(); err == nil; e, err = conn.Next() {
		switch e.Kind {
		case catbird.EventConvo, catbird.EventWelcome:
			s.invited.Store(true)
		case catbird.EventReady:
			s.invited.Store(true)
			page, err := as.GetConvosWithoutMembers(setupCtx, 100, "")
			if err != nil {
				return
			}
			unlisted := map[string]bool{}
			for _, earlier := range s.snapshot() {
				unlisted[earlier.convo] = true
			}
			for _, c := range page.Conversations {
				record(e.Kind, c.ID, c.LastSeq)
				delete(unlisted, c.ID)
			}
			for convo := range unlisted {
				rest, err := as.GetMessages(setupCtx, catbird.GetMessages{ConvoID: convo, Limit: 1, KeepUnread: true})
				if err != nil {
					return
				}
				record(e.Kind, convo, rest.LastSeq)
			}
		case catbird.EventMessage:
			record(e.Kind, e.ConvoID, e.Message.Seq)
		case catbird.EventChanged:
			record(e.Kind, e.ConvoID, e.LastSeq)
		}
	}
}

func (s *subscriber) snapshot() []receivedEvent {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.events // only ever appended to
}
