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
	if b.a.snap.Load() != nil || session == nil || !slices.ContainsFunc(b.messages, (*message).isChange) {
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
	prior, err := b.lookUp() // an attempt that is stored after this makes the append conflict
	if err != nil {
		return b.storeFailed(err)
	}
	d := b.decideAll(snap, prior)
	for ; d.isBlocked(); d = b.decideAll(snap, prior) {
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

func (m *message) isChange() bool { return m.req != nil }
