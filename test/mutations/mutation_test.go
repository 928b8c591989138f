package mutations

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"catbird/actor"
	"catbird/conversation"
	"catbird/persistence"
)

// mutation describes a safeguard that is removed. The zero value removes none.
type mutation string

const (
	appendWithoutFence  mutation = "append without checking the fence"
	releaseWithoutFence mutation = "release a claim without checking the fence"
	reloadKeepsFence    mutation = "reload a conversation without raising the fence"
	peekIgnoresClaim    mutation = "claim with an append although another node has claimed the conversation"
	writeDespiteClaim   mutation = "write directly although another node has claimed the conversation"
	endRenewedSession   mutation = "end a session without checking that it is still stalled"
	readAfterExpiry     mutation = "read from memory after the session has expired"
	readUnderNewSession mutation = "read memory of an expired session once the node has a new session"
	readDuringAppend    mutation = "read from memory while a new epoch is being stored"
	retryWithNewID      mutation = "retry with a new request id"
	retryReturnsRefusal mutation = "return the refusal of a retry although the first attempt may still succeed"
)

// store is the part of a database that a node uses.
type store interface {
	persistence.Sessions
	persistence.Claims
	persistence.Writes
	Epoch(ctx context.Context, convo, caller string) (int64, error)
}

// mutatedDatabase is a database that all nodes share and that omits a check.
type mutatedDatabase struct {
	store
	mutation mutation

	mu     sync.Mutex
	claims map[string]claim // by conversation
}

// claim is the latest claim of a conversation.
type claim struct {
	session  string
	fence    int64 // in the database
	reported int64 // to the owner; differs from fence only with reloadKeepsFence
}

func (d *mutatedDatabase) Claim(ctx context.Context, session string, ids []string) ([]persistence.ClaimResult, error) {
	claimed, err := d.store.Claim(ctx, session, ids)
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range claimed {
		c := &claimed[i]
		if c.Outcome != persistence.ClaimGranted {
			continue
		}
		fence, previous := c.Fence, d.claims[c.Convo]
		if d.mutation == reloadKeepsFence && previous.session == session {
			c.Fence = previous.reported
		}
		d.claims[c.Convo] = claim{session: session, fence: fence, reported: c.Fence}
	}
	return claimed, err
}

func (d *mutatedDatabase) Peek(ctx context.Context, ids []string) ([]*persistence.Peek, error) {
	peeks, err := d.store.Peek(ctx, ids)
	for _, p := range peeks {
		if p != nil && d.mutation == peekIgnoresClaim {
			p.Owner = persistence.Owner{}
		}
	}
	return peeks, err
}

// fence returns the fence to send to the database in place of the one that a node sent. If the
// active mutation equals ignore, it always returns the current fence, which disables the check.
func (d *mutatedDatabase) fence(convo string, sent int64, ignore mutation) int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	c, ok := d.claims[convo]
	if ok && (d.mutation == ignore || sent == c.reported) {
		return c.fence
	}
	return sent
}

func (d *mutatedDatabase) Append(ctx context.Context, batches []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	batches = slices.Clone(batches)
	for i, b := range batches {
		changed := *b
		changed.Base.Fence = d.fence(b.Convo, b.Base.Fence, appendWithoutFence)
		batches[i] = &changed
	}
	return d.store.Append(ctx, batches)
}

func (d *mutatedDatabase) Release(ctx context.Context, session string, claims []persistence.Claim) error {
	claims = slices.Clone(claims)
	for i, c := range claims {
		claims[i].Fence = d.fence(c.Convo, c.Fence, releaseWithoutFence)
	}
	return d.store.Release(ctx, session, claims)
}

func (d *mutatedDatabase) ExecuteDirect(ctx context.Context, r *conversation.Request, env conversation.Env) (conversation.Result, error) {
	res, err := d.store.ExecuteDirect(ctx, r, env)
	var ownedErr *persistence.OwnedElsewhereError
	if d.mutation != writeDespiteClaim || !errors.As(err, &ownedErr) {
		return res, err
	}
	owner := ownedErr.Owner
	if err := d.store.Release(ctx, owner.Session, []persistence.Claim{{Convo: r.Convo, Fence: owner.Fence}}); err != nil {
		return conversation.Result{}, err
	}
	return d.store.ExecuteDirect(ctx, r, env)
}

func (d *mutatedDatabase) EndStalledSession(ctx context.Context, id string, seen int64) (bool, error) {
	if d.mutation == endRenewedSession {
		return true, d.store.EndSession(ctx, id)
	}
	return d.store.EndStalledSession(ctx, id, seen)
}

// mutatedNode is the database as one node uses it.
type mutatedNode struct {
	store
	mutation mutation

	mu        sync.Mutex
	appending map[string]int64 // epochs before the appends in progress, by conversation
}

func (n *mutatedNode) Append(ctx context.Context, batches []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	n.mu.Lock()
	for _, b := range batches {
		n.appending[b.Convo] = b.Base.Epoch
	}
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		for _, b := range batches {
			delete(n.appending, b.Convo)
		}
	}()
	return n.store.Append(ctx, batches)
}

// Epoch is called while the node does not serve reads from memory, for example during an append.
// With readDuringAppend it returns what the node has in memory.
func (n *mutatedNode) Epoch(ctx context.Context, convo, caller string) (int64, error) {
	n.mu.Lock()
	epoch, ok := n.appending[convo]
	n.mu.Unlock()
	if ok && n.mutation == readDuringAppend {
		return epoch, nil
	}
	return n.store.Epoch(ctx, convo, caller)
}

func (n *mutatedNode) ExecuteDirect(ctx context.Context, r *conversation.Request, env conversation.Env) (conversation.Result, error) {
	attempt := *r
	if n.mutation == retryWithNewID && r.Retry {
		attempt.ID += "-retry"
	}
	res, err := n.store.ExecuteDirect(ctx, &attempt, env)
	if n.mutation == retryReturnsRefusal && errors.Is(err, persistence.ErrOutcomeUnknown) {
		// The retry happens here, so that the first attempt is hidden from the dispatcher.
		attempt.Retry = true
		return n.store.ExecuteDirect(ctx, &attempt, env)
	}
	return res, err
}

// mutatedSessions are the sessions of one node, trusted for too long.
type mutatedSessions struct {
	actor.Sessions
	mutation mutation
}

func (s mutatedSessions) Current() actor.Session {
	if current := s.Sessions.Current(); current != nil {
		return mutatedSession{current, s}
	}
	return nil
}

type mutatedSession struct {
	actor.Session
	node mutatedSessions
}

func (s mutatedSession) Trusted(now time.Time) bool {
	switch s.node.mutation {
	case readAfterExpiry:
		return true
	case readUnderNewSession:
		current := s.node.Sessions.Current()
		return current != nil && current.Trusted(now)
	default:
		return s.Session.Trusted(now)
	}
}
