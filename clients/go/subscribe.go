package catbird

import (
	"context"
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"time"

	"catbird/conversation"
)

const (
	minReconnectWait = time.Second
	maxReconnectWait = 30 * time.Second
)

// Subscribe calls handle for each event in the caller's conversations. It returns when ctx is done
// or handle returns an error. It reconnects whenever the connection closes, after a random pause that
// grows with the number of the node's clients, and gives up if servers refuse the caller twice in a row.
//
// Every new entry of an accepted conversation arrives as an [EventMessage] with its ciphertext,
// exactly once and in order, even if events are lost in transit.
//
// known maps each conversation to the seq of the last entry that the caller has. Conversations that
// are not in known start at their newest entry. Subscribe updates known after each call to handle,
// and handle may read it to save its position. If the caller has left a conversation in known,
// Subscribe delivers the remaining entries and an [EventConvo] after each connect.
func (a *Caller) Subscribe(ctx context.Context, known map[string]int64, handle func(Event) error) error {
	s := subscription{a: a, known: known, handle: handle}
	if known == nil {
		s.known = map[string]int64{}
	}
	refused := false // by the last attempt
	for wait := minReconnectWait; ; {
		ready, err := s.run(ctx)
		refusedBefore := refused
		refused = !ready && isRefusal(err)
		var handlerErr *handlerError
		switch {
		case errors.As(err, &handlerErr):
			return handlerErr.err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case refused && refusedBefore: // a single refusal may only mean that the session has expired
			return err
		case ready:
			wait = minReconnectWait
		}
		spread := s.spread
		s.spread = 0
		if s.reconnectRequested { // the server has already spread the reconnects of its clients
			s.reconnectRequested = false
			continue
		}
		if err := sleep(ctx, rand.N(wait+spread)); err != nil {
			return err
		}
		wait = min(2*wait, maxReconnectWait)
	}
}

// isRefusal reports whether a server refused a request, so that a retry would also fail.
func isRefusal(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Status >= 400 && e.Status < 500 && e.Status != http.StatusTooManyRequests
}

type subscription struct {
	a                  *Caller
	known              map[string]int64
	listed             bool          // the conversations have been listed once
	reconnectRequested bool          // the server has requested a reconnect
	spread             time.Duration // the node's clients return over this time if the connection breaks
	handle             func(Event) error
}

// handlerError is an error of the handler, which ends the subscription.
type handlerError struct{ err error }

func (e *handlerError) Error() string { return e.err.Error() }

// run serves one connection. ready reports whether it was established.
func (s *subscription) run(ctx context.Context) (ready bool, err error) {
	events, err := s.a.OpenEvents(ctx)
	if err != nil {
		return false, err
	}
	defer events.Close()
	defer context.AfterFunc(ctx, events.Close)()
	for {
		e, err := events.Next()
		if err != nil {
			return ready, err
		}
		ready = true
		if err := s.receive(ctx, e); err != nil {
			return ready, err
		}
	}
}

func (s *subscription) receive(ctx context.Context, e Event) error {
	last, known := s.known[e.ConvoID]
	switch e.Kind {
	case EventReady:
		s.spread = time.Duration(min(max(e.SpreadMs, 0), maxReconnectWait.Milliseconds())) * time.Millisecond
		if err := s.deliver(e); err != nil {
			return err
		}
		return s.catchUp(ctx)
	case EventMessage:
		switch {
		case e.Message.Seq <= last:
			return nil
		case known && e.Message.Seq == last+1 && e.Message.Ciphertext != nil:
			return s.deliver(e)
		}
		return s.fetch(ctx, e.ConvoID, e.Message.Seq)
	case EventReconnect:
		s.reconnectRequested = true
		return s.deliver(e)
	case EventChanged:
		return s.fetch(ctx, e.ConvoID, e.LastSeq)
	default:
		return s.deliver(e)
	}
}

// catchUp fetches the missing entries of every conversation.
func (s *subscription) catchUp(ctx context.Context) error {
	unlisted := maps.Clone(s.known)
	for cursor := ""; ; {
		page, err := s.a.GetConvosWithoutMembers(ctx, 100, cursor)
		if err != nil {
			return err
		}
		for _, c := range page.Conversations {
			delete(unlisted, c.ID)
			if !c.Accepted {
				continue
			}
			if _, known := s.known[c.ID]; !known && !s.listed {
				s.known[c.ID] = c.LastSeq
			}
			if err := s.fetch(ctx, c.ID, c.LastSeq); err != nil {
				return err
			}
		}
		if cursor = page.Cursor; cursor == "" {
			break
		}
	}
	s.listed = true
	for convo := range unlisted { // the caller has left, and may read up to that point
		err := s.fetch(ctx, convo, math.MaxInt64)
		if name := NameOf(err); err != nil && name != conversation.NotMember && name != conversation.ConvoNotFound {
			return err
		}
		if err := s.deliver(Event{Kind: EventConvo, ConvoID: convo}); err != nil {
			return err
		}
	}
	return nil
}

// fetch delivers the entries of a conversation after the known ones, up to at least last.
func (s *subscription) fetch(ctx context.Context, convo string, last int64) error {
	for s.known[convo] < last {
		since := s.known[convo]
		page, err := s.a.GetMessages(ctx, GetMessages{ConvoID: convo, Limit: 100, SinceSeq: &since, KeepUnread: true})
		if err != nil {
			return err
		}
		for _, m := range page.Messages {
			entry := &EventEntry{Message: m, Ciphertext: &m.Ciphertext}
			if err := s.deliver(Event{Kind: EventMessage, ConvoID: convo, Message: entry}); err != nil {
				return err
			}
		}
		last = min(last, page.LastSeq)
		if len(page.Messages) == 0 { // the rest has expired
			s.known[convo] = max(since, last)
		}
	}
	return nil
}

// deliver calls the handler, and records the seq of a message.
func (s *subscription) deliver(e Event) error {
	if err := s.handle(e); err != nil {
		return &handlerError{err}
	}
	if e.Kind == EventMessage {
		s.known[e.ConvoID] = e.Message.Seq
	}
	return nil
}
