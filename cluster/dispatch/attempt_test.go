package dispatch_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/actor"
	"catbird/cluster/dispatch"
	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/fakestore"
)

// scripted are Actors that return the given errors in order, and the last one forever.
type scripted struct {
	mu   sync.Mutex
	errs []error
	seen []conversation.Request
	at   []time.Time
}

func (a *scripted) Execute(_ context.Context, r *conversation.Request) (conversation.Result, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.seen = append(a.seen, *r)
	a.at = append(a.at, time.Now())
	err := a.errs[0]
	if len(a.errs) > 1 {
		a.errs = a.errs[1:]
	}
	if err != nil {
		return conversation.Result{}, err
	}
	return conversation.Result{ID: r.ID, Epoch: 1, Seq: 1}, nil
}

func (a *scripted) Epoch(string, string) (int64, bool, bool)              { return 0, false, false }
func (a *scripted) Load(context.Context, string) error                    { return nil }
func (a *scripted) Has(string) bool                                       { return true }
func (a *scripted) ReleaseClaim(context.Context, string) error            { return nil }
func (a *scripted) ReleaseWhere(context.Context, func(string) bool) error { return nil }
func (a *scripted) Release(context.Context, []string) error               { return nil }
func (a *scripted) Each(func(string))                                     {}

// newScripted returns a Dispatcher whose actors return errs.
func newScripted(errs ...error) (*dispatch.Dispatcher, *scripted) {
	actors := &scripted{errs: errs}
	store := fakestore.New()
	store.Seed(convo, alice, bob)
	s := dispatch.New(dispatch.Config{
		Store: store, Policy: conversation.DefaultPolicy(), Flags: on, Logger: slog.New(slog.DiscardHandler),
		Session: func() string { return "session" },
	})
	s.SetActors(actors)
	return s, actors
}

var (
	errUnknown     = fmt.Errorf("append: %w", persistence.ErrOutcomeUnknown)
	errUnavailable = fmt.Errorf("claim: %w", persistence.ErrUnavailable)
)

func behind(expected, current int64) error {
	e := conversation.NewError(conversation.EpochMismatch, "x")
	e.Expected, e.Current = expected, current
	return e
}

// After a try with an unknown outcome, the client only gets a refusal that can never
// become a success.
func TestAfterAnUnknownOutcomeOnlyFinalRefusals(t *testing.T) {
	tests := []struct {
		then error
		want conversation.Code // "" for success
	}{
		{nil, ""},
		{behind(4, 5), conversation.EpochMismatch},
		{conversation.NewError(conversation.IdempotencyConflict, "x"), conversation.IdempotencyConflict},
		{behind(6, 5), conversation.OutcomeUnknown}, // the conversation may still reach that epoch
		{conversation.NewError(conversation.NotMember, "x"), conversation.OutcomeUnknown},
		{conversation.NewError(conversation.AlreadyMember, "x"), conversation.OutcomeUnknown},
		{conversation.NewError(conversation.TargetNotMember, "x"), conversation.OutcomeUnknown},
		{conversation.NewError(conversation.KeyPackageNotFound, "x"), conversation.OutcomeUnknown},
		{conversation.NewError(conversation.ConvoNotFound, "x"), conversation.OutcomeUnknown},
		{conversation.NewError(conversation.MailboxFull, "x"), conversation.OutcomeUnknown},
		{conversation.NewError(conversation.Overloaded, "x"), conversation.OutcomeUnknown},
		{conversation.NewError(conversation.Unavailable, "x"), conversation.OutcomeUnknown},
		{errUnavailable, conversation.OutcomeUnknown},
		{errors.New("unexpected error"), conversation.OutcomeUnknown},
	}
	for _, tt := range tests {
		t.Run(fmt.Sprint(tt.then), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, actors := newScripted(errUnknown, tt.then)
				r := request(convo, alice, send(0))
				_, err := s.Execute(t.Context(), r)
				checkCode(t, err, tt.want)
				if r.Retry {
					t.Error("the caller's request was altered")
				}
				if len(actors.seen) != 2 || actors.seen[0].Retry || !actors.seen[1].Retry || actors.seen[1].ID != r.ID {
					t.Errorf("executed %+v", actors.seen)
				}

				// Without an unknown outcome, the client gets the error as it is.
				s, _ = newScripted(tt.then)
				_, err = s.Execute(t.Context(), request(convo, alice, send(0)))
				var e *conversation.Error
				if errors.As(tt.then, &e) {
					checkCode(t, err, e.Code)
				}
			})
		})
	}
}

func TestOutcomeStaysUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, actors := newScripted(errUnknown)
		_, err := s.Execute(t.Context(), request(convo, alice, send(0)))
		checkCode(t, err, conversation.OutcomeUnknown)
		if n := len(actors.seen); n != 3 {
			t.Errorf("%d attempts, want 3", n)
		}
	})
}

// If the outcome is unknown and the conversation is moving, the request is retried until
// the deadline: the new owner can find out the outcome.
func TestUnknownOutcomeWhileMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moving := errors.Join(persistence.ErrOutcomeUnknown, actor.ErrMoving)
		s, actors := newScripted(moving, moving, moving, moving, moving, nil)
		if _, err := s.Execute(t.Context(), request(convo, alice, send(0))); err != nil {
			t.Error(err)
		}
		if n := len(actors.seen); n != 6 {
			t.Errorf("%d attempts, want 6", n)
		}
	})
}

// After the conversation was moving, MailboxFull is retried until the deadline.
func TestMailboxFullAfterMoving(t *testing.T) {
	full := conversation.NewError(conversation.MailboxFull, "x")
	synctest.Test(t, func(t *testing.T) {
		s, actors := newScripted(actor.ErrMoving, full, full, full, nil)
		if _, err := s.Execute(t.Context(), request(convo, alice, send(0))); err != nil {
			t.Error(err)
		}
		if n := len(actors.seen); n != 5 {
			t.Errorf("%d attempts, want 5", n)
		}
		s, actors = newScripted(full, nil)
		begin := time.Now()
		_, err := s.Execute(t.Context(), request(convo, alice, send(0)))
		checkCode(t, err, conversation.MailboxFull)
		if len(actors.seen) != 1 || time.Since(begin) != 0 {
			t.Errorf("%d tries in %v, want one", len(actors.seen), time.Since(begin))
		}
	})
}

// While a conversation is moving, the request is retried with growing pauses until its
// deadline.
func TestMovingUntilTheDeadline(t *testing.T) {
	tests := []struct {
		name  string
		first error
		ctx   func() (context.Context, context.CancelFunc)
		check func(error) bool
	}{
		{"deadline", actor.ErrMoving, func() (context.Context, context.CancelFunc) {
			return context.WithTimeout(context.Background(), 3*time.Second)
		}, func(err error) bool { return conversation.CodeOf(err) == conversation.Unavailable }},
		{"client gone", actor.ErrMoving, func() (context.Context, context.CancelFunc) {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(3*time.Second, cancel)
			return ctx, cancel
		}, func(err error) bool { return errors.Is(err, context.Canceled) }},
		{"deadline with an unknown outcome", errors.Join(persistence.ErrOutcomeUnknown, actor.ErrMoving), func() (context.Context, context.CancelFunc) {
			return context.WithTimeout(context.Background(), 3*time.Second)
		}, func(err error) bool { return conversation.CodeOf(err) == conversation.OutcomeUnknown }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, actors := newScripted(tt.first, actor.ErrMoving)
				ctx, cancel := tt.ctx()
				defer cancel()
				begin := time.Now()
				_, err := s.Execute(ctx, request(convo, alice, send(0)))
				if !tt.check(err) {
					t.Errorf("error %v", err)
				}
				if took := time.Since(begin); took != 3*time.Second {
					t.Errorf("gave up after %v", took)
				}
				if n := len(actors.at); n < 30 || n > 40 {
					t.Errorf("%d attempts in 3 s", n)
				}
				if first := actors.at[1].Sub(actors.at[0]); first > 5*time.Millisecond {
					t.Errorf("the first pause is %v", first)
				}
			})
		})
	}
}

// If the database is unavailable, requests fail at once.
func TestUnavailableFailsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, f := range []dispatch.Flags{on, off} {
			w := newCluster(t)
			n := w.node("a", setup{flags: f, noNetwork: true})
			w.store.SetFaults(func(fakestore.Call) fakestore.Fault { return fakestore.Fault{Kind: fakestore.Refused} })
			begin := time.Now()
			r := request(convo, alice, send(0))
			_, err := n.try(r)
			checkCode(t, err, conversation.Unavailable)
			if took := time.Since(begin); took != 0 {
				t.Errorf("took %v", took)
			}
			_, err = n.dispatcher.Epoch(t.Context(), convo, alice)
			if !errors.Is(err, persistence.ErrUnavailable) {
				t.Errorf("epoch: %v", err)
			}
			w.store.SetFaults(nil)
			n.do(request(convo, alice, send(0)))
			w.checkNotStored(r)
			n.stop()
		}
	})
}

// A request that is cancelled while it waits changes nothing.
func TestCancelledWhileWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		n := w.node("a", setup{flags: on, noNetwork: true})
		hold := make(chan struct{})
		w.store.Fail(fakestore.Append, fakestore.Fault{Hold: hold})
		w.wg.Go(func() { _, _ = n.try(request(convo, alice, send(0))) })
		synctest.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		r := request(convo, alice, send(0))
		w.wg.Go(func() {
			if _, err := n.dispatcher.Execute(ctx, r); !errors.Is(err, context.Canceled) {
				t.Errorf("error %v", err)
			}
		})
		synctest.Wait()
		cancel()
		synctest.Wait()
		close(hold)
		w.wg.Wait()
		n.do(request(convo, alice, send(0)))
		w.checkNotStored(r)
	})
}

// If the response of a direct write is lost, the request is retried and stored once.
func TestDirectWriteIsRetriedAfterALostResponse(t *testing.T) {
	for name, f := range map[string]fakestore.Fault{
		"ran":       {Kind: fakestore.ReplyLost},
		"never ran": {Kind: fakestore.RequestLost},
		"ran later": {Kind: fakestore.RunsLater, Before: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newCluster(t)
				n := w.node("a", setup{flags: off, noNetwork: true})
				w.store.Fail(fakestore.ExecuteDirect, f)
				r := request(convo, alice, add(carol))
				if res := n.do(r); res.ID != r.ID || res.Epoch != 1 {
					t.Errorf("got %+v", res)
				}
				w.store.Wait()
				w.checkStoredOnce(r)
			})
		})
	}
}

// A direct write that is executed after the dispatcher has given up is never reported
// as refused.
func TestDelayedDirectWriteIsNeverRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		n := w.node("a", setup{flags: off, noNetwork: true})
		// The message is for epoch 1, which is reached later.
		w.store.Fail(fakestore.ExecuteDirect, fakestore.Fault{Kind: fakestore.RunsLater, Before: time.Second})
		r := request(convo, alice, send(1))
		_, err := n.try(r)
		checkCode(t, err, conversation.OutcomeUnknown)
		n.do(request(convo, alice, commit()))
		w.store.Wait()
		w.checkStoredOnce(r)
	})
}

// While the actors stop, requests that they no longer accept run directly on the
// database.
func TestStoppingFailsNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		n := w.node("a", setup{flags: on, noNetwork: true})
		n.do(request(convo, alice, send(0)))
		hold := make(chan struct{})
		w.store.Fail(fakestore.Append, fakestore.Fault{Hold: hold})
		r, late := request(convo, alice, send(0)), request(convo, alice, send(0))
		w.wg.Go(func() { n.do(r) })
		synctest.Wait()
		w.wg.Go(func() {
			if err := n.reg.Stop(context.Background()); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		w.wg.Go(func() { n.do(late) })
		advance(time.Second)
		w.checkNotStored(late)
		close(hold)
		w.wg.Wait()
		n.do(request(convo, alice, send(0)))
	})
}

// Requests that arrive after a node's session has ended wait for its next session.
func TestLostSessionFailsNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		n := w.node("a", setup{flags: on, noNetwork: true})
		n.do(request(convo, alice, commit()))
		other := w.node("b", setup{flags: off, noNetwork: true})
		frozen := n.sessions.Current().ID()
		w.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
			if c.Op == fakestore.RenewSession && c.Session == frozen {
				return fakestore.Fault{Kind: fakestore.RequestLost}
			}
			return fakestore.Fault{}
		})
		advance(ttl + time.Second)
		other.do(request(convo, bob, commit())) // another node writes in the meantime
		begin := time.Now()
		time.AfterFunc(time.Second, func() { w.store.SetFaults(nil) })
		n.do(request(convo, alice, send(2)))
		if took := time.Since(begin); took > time.Second+ttl/20+2*maxPause {
			t.Errorf("took %v", took)
		}
	})
}

const maxPause = 100 * time.Millisecond
