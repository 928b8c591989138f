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
	firstReconnect = time.Second
	maxReconnect   = 30 * time.Second
)

// Subscribe calls handle for everything that happens in the caller's conversations, until ctx
// ends or handle returns an error, which it returns. It connects again whenever the connection
// ends, unless servers refuse the caller twice in a row.
//
// Every new entry of an accepted conversation arrives as an [EventMessage] with its ciphertext, exactly once and
// in order for each conversation, also if events were lost meanwhile. known is the seq of the
// last entry that the caller has, by conversation; for other conversations it is the current
// one. handle may read known to store it; Subscribe updates it after each call. Conversations in
// known that the caller has left are read to their end and reported by [EventConvo] after each connect.
func (a *Caller) Subscribe(ctx context.Context, known map[string]int64, handle func(Event) error) error {
	s := subscription{a: a, known: known, handle: handle}
	if known == nil {
		s.known = map[string]int64{}
	}
	refused := false // by the last attempt
	for wait := firstReconnect; ; {
		ready, err := s.run(ctx)
		again := refused
		refused = !ready && isRefusal(err)
		var handled *handlerError
		switch {
		case errors.As(err, &handled):
			return handled.err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case refused && again: // once may mean that the session has ended
			return err
		case ready:
			wait = firstReconnect
		}
		if s.moving { // the server has already spread the reconnects of its clients
			s.moving = false
			continue
		}
		if err := sleep(ctx, rand.N(wait)); err != nil {
			return err
		}
		wait = min(2*wait, maxReconnect)
	}
}

// isRefusal reports whether a server refused a request, so that a retry would also fail.
func isRefusal(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Status >= 400 && e.Status < 500 && e.Status != http.StatusTooManyRequests
}

type subscription struct {
	a      *Caller
	known  map[string]int64
	listed bool // known has all conversations of the first connection
	moving bool // the server has requested a reconnect
	handle func(Event) error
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
		if err := s.pass(e); err != nil {
			return err
		}
		return s.compare(ctx)
	case EventMessage:
		switch {
		case e.Message.Seq <= last:
			return nil
		case known && e.Message.Seq == last+1 && e.Message.Ciphertext != nil:
			return s.pass(e)
		}
		return s.fetch(ctx, e.ConvoID, e.Message.Seq)
	case EventReconnect:
		s.moving = true
		return s.pass(e)
	case EventChanged:
		return s.fetch(ctx, e.ConvoID, e.LastSeq)
	default:
		return s.pass(e)
	}
}

// compare fetches what is missing of each conversation.
func (s *subscription) compare(ctx context.Context) error {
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
		if err := s.pass(Event{Kind: EventConvo, ConvoID: convo}); err != nil {
			return err
		}
	}
	return nil
}

// fetch passes the entries of a conversation after the known ones, up to at least last.
func (s *subscription) fetch(ctx context.Context, convo string, last int64) error {
	for s.known[convo] < last {
		since := s.known[convo]
		page, err := s.a.GetMessages(ctx, GetMessages{ConvoID: convo, Limit: 100, SinceSeq: &since, KeepUnread: true})
		if err != nil {
			return err
		}
		for _, m := range page.Messages {
			entry := &EventEntry{Message: m, Ciphertext: &m.Ciphertext}
			if err := s.pass(Event{Kind: EventMessage, ConvoID: convo, Message: entry}); err != nil {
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

// pass calls the handler.
func (s *subscription) pass(e Event) error {
	if err := s.handle(e); err != nil {
		return &handlerError{err}
	}
	if e.Kind == EventMessage {
		s.known[e.ConvoID] = e.Message.Seq
	}
	return nil
}
