package actor

import (
	"errors"
	"slices"

	"catbird/persistence"
)

// claimWithAppend tries to claim the conversation with the append of the first changes, which saves a
// transaction. It decides them on a peek: a state that was read without a claim. That state may be outdated
// at any time, so no reader sees it, and no response depends on it unless the append succeeds.
//
// It returns false if the actor has stopped. Messages that remain in b.messages take the usual path.
func (b *batch) claimWithAppend() (alive bool) {
	session := b.r.cfg.Sessions.Current()
	if b.a.snap.Load() != nil || session == nil || len(b.messages) == 0 || slices.ContainsFunc(b.messages, (*message).mayNotAppend) {
		return true
	}
	snap := &snapshot{session: session}
	if !snap.trusted() { // a claim detects whether the session has ended
		return true
	}
	peek, err := b.r.journal.peeks.submit(b.a.convo)
	switch {
	case err != nil:
		return b.claimFailed(persistence.ClaimResult{}, err)
	case peek == nil:
		return true
	case peek.Owner.Session != "" && peek.Owner.Session != session.ID():
		return b.claimFailed(persistence.ClaimResult{Outcome: persistence.ClaimOwnedElsewhere, Owner: peek.Owner}, nil)
	}
	snap.state, snap.fence = peek.State, peek.Fence
	d := b.decideAll(snap, nil)
	for ; d.isBlocked(); d = b.decideAll(snap, nil) {
		if snap, err = b.supply(snap, d.need); err != nil {
			return b.storeFailed(err)
		}
	}
	if b.lookUpAll = b.refusesKeyedRequest(d); b.lookUpAll || d.write.Empty() {
		return true
	}
	d.write.Claim, d.write.BaseRev = session.ID(), peek.Rev
	result, err := b.append(d)
	switch {
	case errors.Is(err, persistence.ErrOutcomeUnknown):
		return b.appendFailed(snap, d, err)
	case errors.Is(err, persistence.ErrUnavailable): // an actor without a claim must not stay
		return b.storeFailed(err)
	case result != persistence.Appended:
		b.lookUpAll = result == persistence.Repeated
		return true
	}
	snap.fence++
	b.r.cfg.Lease.Claimed(session.ID(), []persistence.Claim{{Convo: b.a.convo, Fence: snap.fence}})
	b.recordClaim(snap, peek.UnreadOutdated)
	return b.appended(snap, false, d, result)
}

// mayNotAppend reports whether m only loads the conversation, or may be stored already.
func (m *message) mayNotAppend() bool { return m.req == nil || m.req.Retry }
