package actor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// Reasons why an actor stopped, used as the label of actor_stops_total.
const (
	stopIdle             = "idle"
	stopEvicted          = "evicted"
	stopReleased         = "released"
	stopOwnedElsewhere   = "held_elsewhere"
	stopNotFound         = "not_found"
	stopStoreUnavailable = "database_unavailable"
	stopLocked           = "locked"
	stopSessionExpired   = "session_over"
	stopConflict         = "conflict"
	stopCrashed          = "crashed"
	stopSessionLost      = "session_lost"
)

// Release releases conversations: each actor finishes its current batch, rejects its queued
// requests with ErrMoving, drops its state and gives its claim back. Release returns when that is
// complete or ctx is done.
func (r *Registry) Release(ctx context.Context, convos []string) error {
	var actors []*actor
	for _, convo := range convos {
		if a := r.find(convo); a != nil {
			actors = append(actors, a)
		}
	}
	return r.release(ctx, actors)
}

// ReleaseWhere releases all conversations for which match returns true, as
// [Registry.Release] does.
func (r *Registry) ReleaseWhere(ctx context.Context, match func(convo string) bool) error {
	var actors []*actor
	r.each(func(a *actor) {
		if match(a.convo) {
			actors = append(actors, a)
		}
	})
	if len(actors) > 0 {
		r.log.Info("releasing conversations", "actors", len(actors))
	}
	return r.release(ctx, actors)
}

// ReleaseClaim releases a conversation that, according to the database, this node
// has claimed. If there is no actor for it, the claim is left over from a call
// whose response was lost. ReleaseClaim then loads the conversation first, because only a
// known claim can be released.
func (r *Registry) ReleaseClaim(ctx context.Context, convo string) error {
	if r.find(convo) == nil {
		err := r.Load(ctx, convo)
		var elsewhere *persistence.OwnedElsewhereError
		if errors.As(err, &elsewhere) || conversation.CodeOf(err) == conversation.ConvoNotFound {
			return nil
		}
		if err != nil {
			return fmt.Errorf("claiming the conversation again: %w", err)
		}
	}
	return r.Release(ctx, []string{convo})
}

// DropSession drops the idle actors that were loaded under session, which has
// ended. Their claims ended with it. Busy actors reload their state themselves.
func (r *Registry) DropSession(session Session) {
	var untrusted []*actor
	r.each(func(a *actor) {
		if s := a.snap.Load(); s != nil && s.session == session {
			untrusted = append(untrusted, a)
		}
	})
	for _, a := range untrusted {
		if a.releaseIfIdle() {
			r.detach(a, stopSessionLost)
		}
	}
}

func (r *Registry) release(ctx context.Context, actors []*actor) error {
	var busy []*actor
	var claims []ownClaim
	for _, a := range actors {
		done, waiting := a.release()
		r.replyAll(waiting, ErrMoving)
		if !done {
			busy = append(busy, a)
		} else if c, ok := r.detach(a, stopReleased); ok {
			claims = append(claims, c)
		}
	}
	err := r.journal.releaseAll(ctx, claims)
	for _, a := range busy {
		if e := a.awaitReleased(ctx); e != nil {
			return errors.Join(err, fmt.Errorf("waiting for an actor to finish its batch: %w", e))
		}
	}
	return err
}

// retire removes an actor that has released itself.
func (r *Registry) retire(a *actor) {
	if c, ok := r.detach(a, stopReleased); ok {
		r.journal.release(c)
	}
	a.signalReleased()
}

// detach removes an actor that is gone from the registry and returns its claim, if
// it has one. The state is dropped before the caller releases the claim: from then
// on another node may change the conversation.
func (r *Registry) detach(a *actor, reason string) (c ownClaim, ok bool) {
	s := a.snap.Swap(nil)
	r.groups.drop(a)
	r.remove(a)
	r.metrics.stops.WithLabelValues(reason).Inc()
	level := slog.LevelInfo
	switch reason {
	case stopReleased, stopOwnedElsewhere, stopSessionExpired, stopSessionLost: // a restart causes these for every conversation
		level = slog.LevelDebug
	}
	r.log.Log(r.ctx, level, "Removing actor for conversation "+a.convo, "convo", a.convo, "reason", reason)
	if s == nil {
		return ownClaim{}, false
	}
	return ownClaim{s.session.ID(), persistence.Claim{Convo: a.convo, Fence: s.fence}}, true
}

// replyAll fails messages that no actor has started processing.
func (r *Registry) replyAll(messages []*message, err error) {
	r.queued.Add(-int64(len(messages)))
	for _, m := range messages {
		if m.begin() {
			m.reply(conversation.Result{}, err)
		}
	}
}

// reserveSlot reserves room for one more actor. At MaxActors, it evicts idle actors first.
func (r *Registry) reserveSlot() error {
	for {
		n := r.count.Load()
		if n >= int64(r.cfg.MaxActors) {
			if err := r.evict(); err != nil {
				return err
			}
		} else if r.count.CompareAndSwap(n, n+1) {
			return nil
		}
	}
}

// evict releases the least recently used idle actors, several at a time.
func (r *Registry) evict() error {
	r.evicting.Lock()
	excess := int(r.count.Load()) - r.cfg.MaxActors + 1
	if excess <= 0 { // another request has just evicted some
		r.evicting.Unlock()
		return nil
	}
	idle := r.idleBefore(math.MaxInt64)
	slices.SortFunc(idle, func(x, y idleActor) int { return cmp.Compare(x.since, y.since) })
	idle = idle[:min(len(idle), excess+r.cfg.MaxActors/64)]
	claims := r.detachIdle(idle, stopEvicted)
	r.evicting.Unlock() // others need not wait for the database
	if len(idle) == 0 {
		return conversation.NewError(conversation.Overloaded, "this node serves as many conversations as it can, and all of them are busy")
	}
	if err := r.journal.releaseAll(r.ctx, claims); err != nil {
		r.log.Warn("claims of evicted actors not released", "error", err)
	}
	return nil
}

type idleActor struct {
	*actor
	since int64 // Unix nanoseconds
}

// idleBefore returns the actors that have been idle since before t.
func (r *Registry) idleBefore(t int64) []idleActor {
	var idle []idleActor
	r.each(func(a *actor) {
		if since, ok := a.idleSince(); ok && since < t {
			idle = append(idle, idleActor{a, since})
		}
	})
	return idle
}

// detachIdle removes those actors that are still idle and returns their claims,
// which the caller must release.
func (r *Registry) detachIdle(actors []idleActor, reason string) (claims []ownClaim) {
	for _, a := range actors {
		if !a.releaseIfIdle() {
			continue
		}
		if c, ok := r.detach(a.actor, reason); ok {
			claims = append(claims, c)
		}
	}
	return claims
}

// releaseIdleLoop releases actors that were not used for IdleTimeout.
func (r *Registry) releaseIdleLoop(ctx context.Context) {
	t := time.NewTicker(max(min(r.cfg.IdleTimeout/4, time.Minute), 10*time.Millisecond))
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-t.C:
			claims := r.detachIdle(r.idleBefore(now.Add(-r.cfg.IdleTimeout).UnixNano()), stopIdle)
			if err := r.journal.releaseAll(r.ctx, claims); err != nil {
				r.log.Warn("claims of idle actors not released", "error", err)
			}
		}
	}
}
