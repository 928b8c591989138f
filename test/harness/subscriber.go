package harness

import (
	"context"
	"sync"
	"testing"
	"time"

	catbird "catbird/clients/go"
)

// Subscriber records the events of one account, on one connection.
type Subscriber struct {
	t      testing.TB
	conn   *catbird.Events
	done   sync.WaitGroup
	events chan catbird.Event // closed when the connection has ended
}

// Subscribe opens a connection to the first node of c and waits for the ready event. The
// test's cleanup closes the connection.
func Subscribe(t testing.TB, c *catbird.Client, did string) *Subscriber {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), DefaultTimeout)
	defer cancel()
	conn, err := c.As(did).OpenEvents(ctx)
	if err != nil {
		t.Fatalf("subscribing to the events of %s: %v", did, err)
	}
	s := &Subscriber{t: t, conn: conn, events: make(chan catbird.Event, 1<<16)}
	s.done.Go(func() {
		defer close(s.events)
		for {
			e, err := conn.Next()
			if err != nil {
				return
			}
			s.events <- e
		}
	})
	t.Cleanup(s.Close)
	s.Await(catbird.EventReady)
	return s
}

// Close closes the connection.
func (s *Subscriber) Close() {
	s.conn.Close()
	s.done.Wait()
}

// Next returns the next event. ok is false if the connection has ended.
func (s *Subscriber) Next() (e catbird.Event, ok bool) {
	s.t.Helper()
	select {
	case e, ok = <-s.events:
		return e, ok
	case <-time.After(DefaultTimeout):
		s.t.Fatalf("no event within %v", DefaultTimeout)
		return e, false
	}
}

// Await returns the next event of the given kind and discards the events before it.
func (s *Subscriber) Await(kind string) catbird.Event {
	s.t.Helper()
	for {
		e, ok := s.Next()
		if !ok {
			s.t.Fatalf("the connection ended before a %q event", kind)
		}
		if e.Kind == kind {
			return e
		}
	}
}
