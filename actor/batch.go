package actor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// levelTrace is more detailed than debug.
const levelTrace = slog.LevelDebug - 4

// A batch fails if it exceeds maxConflicts consecutive conflicts, or maxUnknownOutcomes appends
// with an unknown outcome.
const (
	maxConflicts       = 1
	maxUnknownOutcomes = 2
)

// batch processes the messages that an actor took from its mailbox together.
type batch struct {
	r *Registry
	a *actor

	messages        []*message // not answered yet, in order
	appending       []*message // messages whose changes are being stored
	lookUpAll       bool       // look up every request, not only likely retries
	oneAtATime      bool       // store one change at a time, to find the one that fails
	conflicts       int        // consecutive conflicts
	unknownOutcomes int

	group        *conversation.Group // of the current snapshot; nil until a message needs it
	loaded       bool                // the conversation was claimed after the messages arrived
	consentFresh bool                // the snapshot's consent was read after the messages arrived
	idle, absent []string            // of that consent
}

// run processes a's mailbox, one batch after another, until it is empty or the actor has stopped.
func (r *Registry) run(a *actor) {
	growStack()
	b := &batch{r: r, a: a}
	defer func() {
		if p := recover(); p != nil {
			r.log.Error("Actor crashed", "convo", a.convo, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			r.metrics.errors.WithLabelValues("panic").Inc()
			b.crash()
		}
	}()
	for {
		messages, released := a.next(maxRows, maxBytes)
		if messages == nil {
			if released || !r.cfg.UsesActor(a.convo) && a.releaseIfIdle() {
				r.retire(a)
			}
			return
		}
		r.queued.Add(-int64(len(messages)))
		a.lastUsed.Store(time.Now().UnixNano())
		*b = batch{r: r, a: a, messages: slices.DeleteFunc(messages, func(m *message) bool { return !m.begin() })}
		r.log.LogAttrs(context.Background(), levelTrace, "processing a batch", slog.String("convo", a.convo), slog.Int("messages", len(b.messages)))
		if r.cfg.Traced {
			traceDequeued(b.messages)
		}
		if !b.claimWithAppend() {
			return
		}
		for len(b.messages) > 0 {
			snap, justLoaded, ok := b.load()
			b.loaded = b.loaded || justLoaded
			if !ok || !b.process(snap, b.loaded) {
				return
			}
		}
	}
}

// load returns the state to decide on. If memory holds none, or one from an
// earlier session, load claims the conversation and reads its state from the
// database. ok is false if that failed and the actor has stopped.
func (b *batch) load() (s *snapshot, justLoaded, ok bool) {
	session := b.r.cfg.Sessions.Current()
	if session == nil {
		b.stop(stopStoreUnavailable, fmt.Errorf("%w: this node has no session yet", persistence.ErrUnavailable))
		return nil, false, false
	}
	if s := b.a.snap.Load(); s != nil && !s.invalid && s.session == session {
		return s, false, true
	}
	b.a.invalidate()
	b.r.groups.drop(b.a)
	b.group, b.consentFresh, b.idle, b.absent = nil, false, nil, nil
	claim, err := b.r.journal.claims.submit(claimRequest{session.ID(), b.a.convo})
	if err != nil || claim.Outcome != persistence.ClaimGranted {
		return nil, false, b.claimFailed(claim, err)
	}
	s = &snapshot{state: claim.State, fence: claim.Fence, session: session}
	b.a.snap.Store(s)
	b.recordClaim(s, claim.UnreadOutdated)
	return s, true, true
}

// recordClaim counts and logs a granted claim, and schedules the update of outdated unread counts.
func (b *batch) recordClaim(s *snapshot, unreadOutdated bool) {
	b.r.metrics.claims.WithLabelValues("granted").Inc()
	if b.a.markLoaded() {
		b.r.metrics.spawns.Inc()
		b.r.log.Debug(fmt.Sprintf("ConversationActor %s starting at epoch %d", b.a.convo, s.state.Epoch), "convo", b.a.convo, "fence", s.fence)
	}
	if unreadOutdated {
		b.r.unread.add(b.a.convo, 0)
	}
}

// claimFailed stops an actor that could not claim its conversation. It returns false.
func (b *batch) claimFailed(claim persistence.ClaimResult, err error) (alive bool) {
	switch {
	case errors.Is(err, persistence.ErrSessionExpired): // this node is about to start a new one
		return b.stop(stopSessionExpired, ErrMoving)
	case err != nil:
		if !b.a.wasLoaded() {
			b.r.metrics.spawnFailures.Inc()
		}
		b.r.log.Error("Failed to get conversation actor", "convo", b.a.convo, "error", err)
		return b.storeFailed(err)
	case claim.Outcome == persistence.ClaimOwnedElsewhere:
		b.r.metrics.claims.WithLabelValues("held").Inc()
		return b.stop(stopOwnedElsewhere, &persistence.OwnedElsewhereError{Owner: claim.Owner})
	default:
		b.r.metrics.claims.WithLabelValues("not_found").Inc()
		return b.stop(stopNotFound, conversation.NewError(conversation.ConvoNotFound, "there is no such conversation"))
	}
}

// process decides as many messages as fit into one append, starting from snap. It then stores the
// changes and replies. Messages that remain in b.messages need another round. It returns false if
// the actor has stopped.
func (b *batch) process(snap *snapshot, justLoaded bool) (alive bool) {
	prior, err := b.lookUp()
	if err != nil {
		return b.storeFailed(err)
	}
	d := b.decideAll(snap, prior)
	if d.isBlocked() {
		if snap, err = b.supply(snap, d.need); err != nil {
			return b.storeFailed(err)
		}
		b.a.snap.Store(snap)
		return true
	}
	if !b.lookUpAll && b.refusesKeyedRequest(d) {
		b.lookUpAll = true
		return true
	}
	if d.write.Empty() {
		b.replyIfCurrent(snap, justLoaded, d)
		return true
	}
	if d.write.ChangesEpochOrMembers() { // from here on, readers must query the database
		pending := *snap
		pending.pending = true
		b.a.snap.Store(&pending)
	}
	result, err := b.append(d)
	if err != nil {
		return b.appendFailed(snap, d, err)
	}
	return b.appended(snap, justLoaded, d, result)
}

// append sends the write of d to the database and waits for the outcome.
func (b *batch) append(d decision) (persistence.AppendOutcome, error) {
	b.r.log.LogAttrs(context.Background(), levelTrace, "appending", slog.String("convo", b.a.convo), slog.Int("changes", len(d.write.IDs)),
		slog.Int64("epoch", d.write.Epoch), slog.Int64("seq", d.write.Seq), slog.Int64("fence", d.write.Base.Fence))
	b.appending = b.messages[:len(d.outcomes)]
	if b.r.cfg.Traced {
		traceAppendSent(b.appending, d.write)
	}
	appends := &b.r.journal.appends
	if _, size := d.write.Size(); size >= largeWrite {
		appends = &b.r.journal.largeAppends
	}
	result, err := appends.submit(d.write)
	if b.r.cfg.Traced {
		traceAppendResult(b.appending, result, err)
	}
	b.appending = nil
	if err == nil {
		b.r.metrics.appends.WithLabelValues(appendLabel(result)).Inc()
	}
	return result, err
}

// lookUp returns the result of an earlier attempt for each message, or nil if it has none. A new
// request needs no lookup, because the append detects a repeated id or idempotency key.
func (b *batch) lookUp() ([]*conversation.PriorResult, error) {
	var keys []persistence.RequestKey
	var indexes []int
	for i, m := range b.messages {
		if m.req != nil && (m.req.Retry || m.unknown || b.lookUpAll) {
			keys = append(keys, persistence.RequestKeyOf(m.req))
			indexes = append(indexes, i)
		}
	}
	if len(keys) == 0 {
		return nil, nil
	}
	found, err := b.r.journal.lookups.submit(lookupRequest{b.a.convo, keys})
	if err != nil {
		return nil, err
	}
	prior := make([]*conversation.PriorResult, len(b.messages))
	for i, p := range found {
		prior[indexes[i]] = p
	}
	return prior, nil
}

// refusesKeyedRequest reports whether d refuses a request that has an idempotency key. That request may be
// stored already. It is not appended, so it must be looked up.
func (b *batch) refusesKeyedRequest(d decision) bool {
	for i, o := range d.outcomes {
		if m := b.messages[i]; o.err != nil && m.req != nil && m.req.Key != "" {
			return true
		}
	}
	return false
}

// appended handles the database's response to an append.
func (b *batch) appended(snap *snapshot, justLoaded bool, d decision, result persistence.AppendOutcome) (alive bool) {
	switch result {
	case persistence.Appended:
		if d.write.Group != nil {
			b.r.groups.put(b.a, d.state.Group)
		}
		b.group, d.state.Group, b.consentFresh = d.state.Group, nil, false
		b.a.snap.Store(&snapshot{state: d.state, fence: snap.fence, session: snap.session})
		b.conflicts = 0
		b.r.metrics.batch.Observe(float64(len(d.write.IDs)))
		if !d.write.LastMessage.IsZero() || d.write.HasSilent {
			b.r.unread.add(b.a.convo, len(d.write.Rows))
		}
		b.reply(d)
	case persistence.KeyPackageGone, persistence.KeyPackageLimit:
		b.a.snap.Store(snap)
		refusal := conversation.NewKeyPackageLimitError()
		if result == persistence.KeyPackageGone {
			refusal = conversation.NewError(conversation.KeyPackageNotFound, "a key package is consumed, expired, or belongs to another member")
		}
		d.outcomes[d.find(d.write.IDs[0])].err = refusal // such a change is stored alone
		b.replyIfCurrent(snap, justLoaded, d)
	case persistence.Refused:
		b.a.snap.Store(snap)
		i := d.find(d.write.IDs[0])
		if i < len(d.outcomes)-1 { // a full disk can refuse any change, and the later outcomes depend on it
			b.oneAtATime = true
			break
		}
		d.outcomes[i].err = d.write.Refusal
		b.replyIfCurrent(snap, justLoaded, d)
	case persistence.Conflict, persistence.Repeated:
		if result == persistence.Repeated {
			b.a.snap.Store(snap)
		} else {
			b.a.invalidate()
		}
		b.lookUpAll = true
		b.conflicts++
		if b.conflicts > maxConflicts {
			b.r.metrics.errors.WithLabelValues("conflict").Inc()
			return b.stop(stopConflict, conversation.NewError(conversation.Unavailable, "the conversation was changed by another server at the same time"))
		}
	default: // the database refused this write alone
		b.a.invalidate()
		b.r.metrics.errors.WithLabelValues("append_failed").Inc()
		if len(d.write.IDs) > 1 {
			b.oneAtATime = true
			break
		}
		i := d.find(d.write.IDs[0])
		b.messages[i].replyError(cmp.Or(d.write.Refusal, conversation.NewError(conversation.InternalServerError, "the change could not be stored")))
		b.messages = slices.Delete(b.messages, i, i+1)
	}
	return true
}

// appendFailed handles an append that returned an error. If the changes may have been
// stored, the actor must claim the conversation again: after that they are either
// visible or can never be stored.
func (b *batch) appendFailed(snap *snapshot, d decision, err error) (alive bool) {
	if !errors.Is(err, persistence.ErrOutcomeUnknown) {
		b.a.snap.Store(snap)
		b.r.metrics.errors.WithLabelValues("database_unavailable").Inc()
		b.replyError(err)
		return true
	}
	b.r.metrics.errors.WithLabelValues("outcome_unknown").Inc()
	b.a.invalidate()
	for _, m := range b.messages[:len(d.outcomes)] {
		m.unknown = true
	}
	b.unknownOutcomes++
	// If the session is no longer trusted, this node has been unable to reach the database for a
	// long time. Stop, so that another node can take over.
	if b.unknownOutcomes > maxUnknownOutcomes || !snap.trusted() {
		return b.storeFailed(err)
	}
	b.r.log.Warn("outcome of an append unknown: claiming the conversation again", "convo", b.a.convo, "error", err)
	return true
}

// replyIfCurrent replies if the state that the messages were decided on is still
// valid. Otherwise it invalidates the state, so that the next round reloads it and decides them
// again.
func (b *batch) replyIfCurrent(snap *snapshot, justLoaded bool, d decision) {
	if !justLoaded && !snap.trusted() {
		b.a.invalidate()
		return
	}
	b.reply(d)
}

// reply answers the messages that were decided.
func (b *batch) reply(d decision) {
	n := len(d.outcomes)
	for i, m := range b.messages[:n] {
		o := d.outcomes[i]
		if o.duplicateOf >= 0 {
			first := d.outcomes[o.duplicateOf]
			if o.err, o.result = first.err, first.result; o.err == nil {
				o.result, o.err = conversation.ReplayResult(m.req, conversation.PriorResult{
					Result: first.result, Digest: b.messages[o.duplicateOf].req.BodyDigest(),
				})
			}
		}
		m.reply(o.result, o.err)
	}
	b.messages = b.messages[n:]
}

// replyError answers all messages with err.
func (b *batch) replyError(err error) {
	for _, m := range b.messages {
		m.replyError(err)
	}
	b.messages = nil
}

// storeFailed stops the actor after a failed claim, lookup or append.
func (b *batch) storeFailed(err error) (alive bool) {
	var p *panicError
	if errors.As(err, &p) {
		b.r.log.Error("Actor crashed", "convo", b.a.convo, "error", err)
		return b.crash()
	}
	if errors.Is(err, persistence.ErrLocked) {
		return b.stop(stopLocked, asUnavailable(err))
	}
	return b.stop(stopStoreUnavailable, asUnavailable(err))
}

// asUnavailable turns the error of a claim or a lookup into ErrUnavailable. These calls store no
// client's change, so it does not matter whether they took effect.
func asUnavailable(err error) error {
	if errors.Is(err, persistence.ErrUnavailable) && !errors.Is(err, persistence.ErrOutcomeUnknown) {
		return err
	}
	return fmt.Errorf("%w: %s", persistence.ErrUnavailable, err.Error()) // hides ErrOutcomeUnknown from errors.Is
}

// crash stops an actor whose state may be wrong, and delays its restart.
func (b *batch) crash() (alive bool) {
	b.r.backoff.record(b.a.convo, time.Now())
	for _, m := range b.appending {
		m.unknown = true
	}
	return b.stop(stopCrashed, conversation.NewError(conversation.Unavailable, "the conversation is being restarted; try again"))
}

// stop stops the actor and answers all its messages with err. It returns false.
func (b *batch) stop(reason string, err error) (alive bool) {
	waiting := b.a.stop()
	claim, claimed := b.r.detach(b.a, reason)
	b.replyError(err)
	b.r.replyAll(waiting, err)
	if claimed { // after the replies, which need not wait for it
		b.r.journal.release(claim)
	}
	b.a.signalReleased()
	return false
}
