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

// scriptedActors implements dispatch.Actors. It returns the given errors in order, and then repeats
// the last one.
type scriptedActors struct {
	mu   sync.Mutex
	errs []error
	seen []conversation.Request
	at   []time.Time
}

func (a *scriptedActors) Execute(_ context.Context, r *conversation.Request) (conversation.Result, error) {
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

func (a *scriptedActors) Epoch(string, string) (int64, bool, bool)              { return 0, false, false }
func (a *scriptedActors) Load(context.Context, string) error                    { return nil }
func (a *scriptedActors) Has(string) bool                                       { return true }
func (a *scriptedActors) ReleaseClaim(context.Context, string) error            { return nil }
func (a *scriptedActors) ReleaseWhere(context.Context, func(string) bool) error { return nil }
func (a *scriptedActors) Release(context.Context, []string) error               { return nil }
func (a *scriptedActors) Each(func(string))                                     {}

// newScriptedDispatcher returns a Dispatcher whose actors return errs.
func newScriptedDispatcher(errs ...error) (*dispatch.Dispatcher, *scriptedActors) {
	actors := &scriptedActors{errs: errs}
	store := fakestore.New()
	store.Seed(convo, alice, bob)
	d := dispatch.New(dispatch.Config{
		Store: store, Policy: conversation.DefaultPolicy(), Flags: actorsOn, Logger: slog.New(slog.DiscardHandler),
		Session: func() string { return "session" },
	})
	d.SetActors(actors)
	return d, actors
}

var (
	errUnknown     = fmt.Errorf("append: %w", persistence.ErrOutcomeUnknown)
	errUnavailable = fmt.Errorf("claim: %w", persistence.ErrUnavailable)
)

func epochMismatch(expected, current int64) error {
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
		{epochMismatch(4, 5), conversation.EpochMismatch},
		{conversation.NewError(conversation.IdempotencyConflict, "x"), conversation.IdempotencyConflict},
		{epochMismatch(6, 5), conversation.OutcomeUnknown}, // the conversation may still reach that epoch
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
				d, actors := newScriptedDispatcher(errUnknown, tt.then)
				r := request(convo, alice, send(0))
				_, err := d.Execute(t.Context(), r)
				checkCode(t, err, tt.want)
				if r.Retry {
					t.Error("the caller's request was altered")
				}
				if len(actors.seen) != 2 || actors.seen[0].Retry || !actors.seen[1].Retry || actors.seen[1].ID != r.ID {
					t.Errorf("executed %+v", actors.seen)
				}

				// Without an unknown outcome, the client gets the error as it is.
				d, _ = newScriptedDispatcher(tt.then)
				_, err = d.Execute(t.Context(), request(convo, alice, send(0)))
				var e *conversation.Error
				if errors.As(tt.then, &e) {
					checkCode(t, err, e.Code)
				}
			})
		})
	}
}

func TestUnknownOutcomeIsRetriedTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, actors := newScriptedDispatcher(errUnknown)
		_, err := d.Execute(t.Context(), request(convo, alice, send(0)))
		checkCode(t, err, conversation.OutcomeUnknown)
		if n := len(actors.seen); n != 3 {
			t.Errorf("%d attempts, want 3", n)
		}
	})
}

// If the outcome is unknown and the conversation is moving, the request is retried until
// the deadline: the new owner can determine the outcome.
func TestUnknownOutcomeWhileMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moving := errors.Join(persistence.ErrOutcomeUnknown, actor.ErrMoving)
		d, actors := newScriptedDispatcher(moving, moving, moving, moving, moving, nil)
		if _, err := d.Execute(t.Context(), request(convo, alice, send(0))); err != nil {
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
		d, actors := newScriptedDispatcher(actor.ErrMoving, full, full, full, nil)
		if _, err := d.Execute(t.Context(), request(convo, alice, send(0))); err != nil {
			t.Error(err)
		}
		if n := len(actors.seen); n != 5 {
			t.Errorf("%d attempts, want 5", n)
		}
		d, actors = newScriptedDispatcher(full, nil)
		begin := time.Now()
		_, err := d.Execute(t.Context(), request(convo, alice, send(0)))
		checkCode(t, err, conversation.MailboxFull)
		if len(actors.seen) != 1 || time.Since(begin) != 0 {
			t.Errorf("%d tries in %v, want one", len(actors.seen), time.Since(begin))
		}
	})
}

// While a conversation is moving, the request is retried with growing pauses until its
// deadline.
func TestMovingIsRetriedUntilTheDeadline(t *testing.T) {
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
				d, actors := newScriptedDispatcher(tt.first, actor.ErrMoving)
				ctx, cancel := tt.ctx()
				defer cancel()
				begin := time.Now()
				_, err := d.Execute(ctx, request(convo, alice, send(0)))
				if !tt.check(err) {
					t.Errorf("unexpected error %v", err)
				}
				if took := time.Since(begin); took != 3*time.Second {
					t.Errorf("gave up after %v, want %v", took, 3*time.Second)
				}
				if n := len(actors.at); n < 30 || n > 40 {
					t.Errorf("%d attempts in 3 s", n)
				}
				if first := actors.at[1].Sub(actors.at[0]); first > 5*time.Millisecond {
					t.Errorf("the first pause is %v, want at most %v", first, 5*time.Millisecond)
				}
			})
		})
	}
}

// If the database is unavailable, requests fail immediately.
func TestUnavailableDatabaseFailsImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, f := range []dispatch.Flags{actorsOn, actorsOff} {
			tc := newCluster(t)
			n := tc.startNode("a", nodeOptions{flags: f, noNetwork: true})
			tc.store.SetFaults(func(fakestore.Call) fakestore.Fault { return fakestore.Fault{Kind: fakestore.Refused} })
			begin := time.Now()
			r := request(convo, alice, send(0))
			_, err := n.try(r)
			checkCode(t, err, conversation.Unavailable)
			if took := time.Since(begin); took != 0 {
				t.Errorf("took %v, want 0", took)
			}
			_, err = n.dispatcher.Epoch(t.Context(), convo, alice)
			if !errors.Is(err, persistence.ErrUnavailable) {
				t.Errorf("epoch: %v, want %v", err, persistence.ErrUnavailable)
			}
			tc.store.SetFaults(nil)
			n.do(request(convo, alice, send(0)))
			tc.checkNotStored(r)
			n.stop()
		}
	})
}

// A request that is canceled while it waits changes nothing.
func TestCanceledRequestChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		n := tc.startNode("a", nodeOptions{flags: actorsOn, noNetwork: true})
		hold := make(chan struct{})
		tc.store.Fail(fakestore.Append, fakestore.Fault{Hold: hold})
		tc.wg.Go(func() { _, _ = n.try(request(convo, alice, send(0))) })
		synctest.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		r := request(convo, alice, send(0))
		tc.wg.Go(func() {
			if _, err := n.dispatcher.Execute(ctx, r); !errors.Is(err, context.Canceled) {
				t.Errorf("error %v, want %v", err, context.Canceled)
			}
		})
		synctest.Wait()
		cancel()
		synctest.Wait()
		close(hold)
		tc.wg.Wait()
		n.do(request(convo, alice, send(0)))
		tc.checkNotStored(r)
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
				tc := newCluster(t)
				n := tc.startNode("a", nodeOptions{flags: actorsOff, noNetwork: true})
				tc.store.Fail(fakestore.ExecuteDirect, f)
				r := request(convo, alice, add(carol))
				if res := n.do(r); res.ID != r.ID || res.Epoch != 1 {
					t.Errorf("got %+v", res)
				}
				tc.store.Wait()
				tc.checkStoredOnce(r)
			})
		})
	}
}

// A direct write that is executed after the dispatcher has given up is never reported
// as refused.
func TestDelayedDirectWriteIsNeverRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		n := tc.startNode("a", nodeOptions{flags: actorsOff, noNetwork: true})
		// The message is for epoch 1, which is reached later.
		tc.store.Fail(fakestore.ExecuteDirect, fakestore.Fault{Kind: fakestore.RunsLater, Before: time.Second})
		r := request(convo, alice, send(1))
		_, err := n.try(r)
		checkCode(t, err, conversation.OutcomeUnknown)
		n.do(request(convo, alice, commit()))
		tc.store.Wait()
		tc.checkStoredOnce(r)
	})
}

// While the actors stop, requests that they no longer accept run directly on the
// database.
func TestStoppingFailsNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		n := tc.startNode("a", nodeOptions{flags: actorsOn, noNetwork: true})
		n.do(request(convo, alice, send(0)))
		hold := make(chan struct{})
		tc.store.Fail(fakestore.Append, fakestore.Fault{Hold: hold})
		r, late := request(convo, alice, send(0)), request(convo, alice, send(0))
		tc.wg.Go(func() { n.do(r) })
		synctest.Wait()
		tc.wg.Go(func() {
			if err := n.reg.Stop(context.Background()); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		tc.wg.Go(func() { n.do(late) })
		advance(time.Second)
		tc.checkNotStored(late)
		close(hold)
		tc.wg.Wait()
		n.do(request(convo, alice, send(0)))
	})
}

// Requests that arrive after a node's session has ended wait for its next session.
func TestLostSessionFailsNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		n := tc.startNode("a", nodeOptions{flags: actorsOn, noNetwork: true})
		n.do(request(convo, alice, commit()))
		other := tc.startNode("b", nodeOptions{flags: actorsOff, noNetwork: true})
		frozen := n.sessions.Current().ID()
		tc.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
			if c.Op == fakestore.RenewSession && c.Session == frozen {
				return fakestore.Fault{Kind: fakestore.RequestLost}
			}
			return fakestore.Fault{}
		})
		advance(ttl + time.Second)
		other.do(request(convo, bob, commit())) // another node writes in the meantime
		begin := time.Now()
		time.AfterFunc(time.Second, func() { tc.store.SetFaults(nil) })
		n.do(request(convo, alice, send(2)))
		if took := time.Since(begin); took > time.Second+ttl/20+2*maxPause {
			t.Errorf("took %v, want at most %v", took, time.Second+ttl/20+2*maxPause)
		}
	})
}

const maxPause = 100 * time.Millisecond
