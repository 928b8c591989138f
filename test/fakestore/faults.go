package fakestore

import (
	"context"
	"fmt"
	"sync"
	"time"

	"catbird/persistence"
)

// Op identifies a method of the Store.
type Op string

// The methods of the store.
const (
	StartSession      Op = "start session"
	RenewSession      Op = "renew session"
	LiveSessions      Op = "live sessions"
	EndStalledSession Op = "end stalled"
	EndSession        Op = "end session"
	RequestRelease    Op = "request release"
	ReleaseRequests   Op = "release requests"
	Peek              Op = "peek"
	Claim             Op = "claim"
	Release           Op = "release"
	Append            Op = "append"
	Lookup            Op = "lookup"
	ExecuteDirect     Op = "execute direct"
	Create            Op = "create"
	UpdateUnread      Op = "update unread"
	MarkRead          Op = "mark as read"
	LoadGroup         Op = "load group"
	LoadConsent       Op = "load consent"
	Epoch             Op = "epoch"
)

// reads are the methods that change nothing. A lost reply does not leave their outcome unknown.
var reads = map[Op]bool{LiveSessions: true, Peek: true, Lookup: true, Epoch: true, LoadGroup: true, LoadConsent: true}

// Call describes a statement that is about to be sent.
type Call struct {
	Op Op
	// Session is the session that the statement concerns, "" if none.
	Session string
	// Convos are the conversations that the statement concerns.
	Convos []string
}

// FaultKind is what happens to a statement.
type FaultKind uint8

// The kinds of faults.
const (
	// NoFault means that the statement runs and the caller receives the reply.
	NoFault FaultKind = iota
	// ReplyLost means that the statement runs, but its reply is lost.
	ReplyLost
	// RequestLost means that the statement does not run, and there is no reply.
	RequestLost
	// RunsLater means that the connection breaks immediately. The statement still runs, once
	// [Fault].Before has passed and [Fault].Hold is closed.
	RunsLater
	// Refused means that the statement does not run, and the caller gets [Fault].Err.
	Refused
	// PanicsBefore means that the call panics before the statement runs.
	PanicsBefore
	// PanicsAfter means that the call panics after the statement has run.
	PanicsAfter
)

// Fault is a failure of a statement. The zero value is no failure.
type Fault struct {
	Kind FaultKind
	Err  error // with Refused; nil means persistence.ErrUnavailable

	// Before is the time until the statement reaches the database. There it waits until Hold is
	// closed. After is the time until the reply arrives. If the caller's context is done in the
	// meantime, the call returns, but the statement still runs.
	Before time.Duration
	Hold   <-chan struct{}
	After  time.Duration
}

// SetFaults sets the function that chooses the fault for each subsequent statement; nil disables
// faults. f must be safe for concurrent use.
func (s *Store) SetFaults(f func(Call) Fault) {
	if f == nil {
		f = func(Call) Fault { return Fault{} }
	}
	s.faults.Store(&f)
}

// Fail injects faults, in order, into the next statements with the given Op. It replaces any
// function set with SetFaults.
func (s *Store) Fail(op Op, faults ...Fault) {
	var mu sync.Mutex
	s.SetFaults(func(c Call) Fault {
		mu.Lock()
		defer mu.Unlock()
		if c.Op != op || len(faults) == 0 {
			return Fault{}
		}
		f := faults[0]
		faults = faults[1:]
		return f
	})
}

// FailAlways injects fault into every statement with the given Op. It replaces any function set
// with SetFaults.
func (s *Store) FailAlways(op Op, fault Fault) {
	s.SetFaults(func(c Call) Fault {
		if c.Op == op {
			return fault
		}
		return Fault{}
	})
}

// Wait waits until all statements have run, including those whose callers have given up.
func (s *Store) Wait() { s.running.Wait() }

// Calls returns the number of calls with the given Op so far, including failed ones.
func (s *Store) Calls(op Op) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls[op]
}

// noReplyError returns the error for a statement without a reply.
func noReplyError(op Op) error {
	if reads[op] {
		return fmt.Errorf("%s: %w: no reply", op, persistence.ErrUnavailable)
	}
	return fmt.Errorf("%s: %w: no reply", op, persistence.ErrOutcomeUnknown)
}

type outcome[T any] struct {
	value T
	err   error
}

// exec sends a statement. do runs while s.mu is locked.
func exec[T any](ctx context.Context, s *Store, c Call, do func() (T, error)) (T, error) {
	var none T
	s.mu.Lock()
	s.calls[c.Op]++
	s.mu.Unlock()
	f := (*s.faults.Load())(c)
	if err := ctx.Err(); err != nil { // a real driver does not send it
		return none, fmt.Errorf("%s: %w: %w", c.Op, persistence.ErrUnavailable, err)
	}
	switch f.Kind {
	case Refused:
		return none, refuse(ctx, c.Op, f)
	case PanicsBefore:
		panic("fakestore: " + string(c.Op) + " panics before it has run")
	}
	if f.Before == 0 && f.Hold == nil && f.After == 0 && f.Kind == NoFault {
		s.mu.Lock()
		defer s.mu.Unlock()
		return do()
	}
	reply := make(chan outcome[T], 1)
	s.running.Go(func() { run(s, f, do, reply) })
	if f.Kind == RunsLater {
		return none, noReplyError(c.Op)
	}
	select {
	case o := <-reply:
		switch f.Kind {
		case ReplyLost, RequestLost:
			return none, noReplyError(c.Op)
		case PanicsAfter:
			panic("fakestore: " + string(c.Op) + " panics after it has run")
		}
		return o.value, o.err
	case <-ctx.Done():
		return none, fmt.Errorf("%w: %w", noReplyError(c.Op), ctx.Err())
	}
}

func refuse(ctx context.Context, op Op, f Fault) error {
	pause(ctx, f.Before)
	if f.Err != nil {
		return f.Err
	}
	return fmt.Errorf("%s: %w", op, persistence.ErrUnavailable)
}

// run sends a statement to the database and its result back. It cannot be canceled.
func run[T any](s *Store, f Fault, do func() (T, error), reply chan<- outcome[T]) {
	pause(context.Background(), f.Before)
	if f.Hold != nil {
		<-f.Hold
	}
	var o outcome[T]
	if f.Kind != RequestLost {
		s.mu.Lock()
		o.value, o.err = do()
		s.mu.Unlock()
	}
	pause(context.Background(), f.After)
	reply <- o
}

func pause(ctx context.Context, d time.Duration) {
	if d == 0 {
		return
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}
