package fakestore

import (
	"cmp"
	"context"
	"strings"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// Peek reads conversations without a claim.
func (s *Store) Peek(ctx context.Context, ids []string) ([]*persistence.Peek, error) {
	return exec(ctx, s, Call{Op: Peek, Convos: ids}, func() ([]*persistence.Peek, error) {
		out := make([]*persistence.Peek, len(ids))
		for i, id := range ids {
			if c := s.convos[id]; c != nil {
				owner, _ := s.owner(c)
				out[i] = &persistence.Peek{State: cloneState(c.state), Fence: c.fence, Rev: c.rev, UnreadOutdated: c.unreadSeq < c.state.Seq, Owner: owner}
			}
		}
		return out, nil
	})
}

// Claim claims conversations for a session and loads them.
func (s *Store) Claim(ctx context.Context, session string, ids []string) ([]persistence.ClaimResult, error) {
	return exec(ctx, s, Call{Op: Claim, Session: session, Convos: ids}, func() ([]persistence.ClaimResult, error) {
		if s.liveSession(session) == nil {
			return nil, persistence.ErrSessionExpired
		}
		out := make([]persistence.ClaimResult, len(ids))
		for i, id := range ids {
			out[i] = s.claim(session, id)
		}
		return out, nil
	})
}

func (s *Store) claim(session, id string) persistence.ClaimResult {
	out := persistence.ClaimResult{Convo: id, Outcome: persistence.ClaimNotFound}
	c := s.convos[id]
	if c == nil {
		return out
	}
	if owner, owned := s.owner(c); owned && owner.Session != session {
		out.Outcome, out.Owner = persistence.ClaimOwnedElsewhere, owner
		return out
	}
	c.fence++
	c.session = session
	out.Outcome, out.State, out.Fence = persistence.ClaimGranted, cloneState(c.state), c.fence
	out.UnreadOutdated = c.unreadSeq < c.state.Seq
	return out
}

// cloneState returns a copy of s that shares no memory with it, like one from a real
// database.
func cloneState(s conversation.State) conversation.State {
	s.Creator = strings.Clone(s.Creator)
	s.Members = conversation.NewMembers(s.Members.All()...)
	return s
}

// Release releases each claim that the session still holds with the same fence.
func (s *Store) Release(ctx context.Context, session string, claims []persistence.Claim) error {
	call := Call{Op: Release, Session: session}
	for _, c := range claims {
		call.Convos = append(call.Convos, c.Convo)
	}
	_, err := exec(ctx, s, call, func() (struct{}, error) {
		for _, claim := range claims {
			if c := s.convos[claim.Convo]; c != nil && c.session == session && c.fence == claim.Fence {
				c.session = ""
			}
		}
		return struct{}{}, nil
	})
	return err
}

// Append stores the batches whose conversations have not changed.
func (s *Store) Append(ctx context.Context, batches []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	call := Call{Op: Append}
	for _, wb := range batches {
		call.Session, call.Convos = cmp.Or(call.Session, wb.Claim), append(call.Convos, wb.Convo)
	}
	return exec(ctx, s, call, func() ([]persistence.AppendOutcome, error) {
		out := make([]persistence.AppendOutcome, len(batches))
		for i, wb := range batches {
			out[i] = s.append(wb)
		}
		return out, nil
	})
}

func (s *Store) append(wb *conversation.WriteBatch) persistence.AppendOutcome {
	c := s.convos[wb.Convo]
	if c == nil || (conversation.Version{Epoch: c.state.Epoch, Seq: c.state.Seq, Fence: c.fence}) != wb.Base || wb.Claim != "" && c.rev != wb.BaseRev {
		return persistence.Conflict
	}
	if c.containsChangeOf(wb) {
		return persistence.Repeated
	}
	if outcome := s.checkKeyPackages(wb); outcome != persistence.Appended {
		return outcome
	}
	for _, id := range wb.IDs {
		if s.rejects[id] {
			return persistence.Failed
		}
	}
	if wb.Claim != "" {
		c.session = wb.Claim
		c.fence++
	}
	s.apply(wb.Convo, c, wb, stateAfter(c.state, wb))
	return persistence.Appended
}

// stateAfter returns the state of a conversation after a batch. It uses only what the batch
// contains.
func stateAfter(s conversation.State, wb *conversation.WriteBatch) conversation.State {
	s.Epoch, s.Seq, s.MLS = wb.Epoch, wb.Seq, wb.MLS
	s.Protected = s.Protected || wb.Group != nil
	s.ReplacedBy = cmp.Or(s.ReplacedBy, wb.ReplacedBy)
	if wb.Creator != "" {
		s.Creator = wb.Creator
	}
	for _, m := range wb.Members {
		if m.Left {
			s.Members = s.Members.Without(m.DID)
		} else if m.Joined {
			s.Members = conversation.NewMembers(append(s.Members.Without(m.DID).All(), conversation.Member{DID: m.DID, JoinedAt: m.At, Invited: m.Invited()})...)
		}
	}
	return acceptBySending(s, wb)
}

// checkKeyPackages returns [persistence.Appended] if the batch may use all of its key
// packages.
func (s *Store) checkKeyPackages(wb *conversation.WriteBatch) persistence.AppendOutcome {
	for _, n := range wb.KeyPackageUses {
		used := n.Count
		for _, earlier := range s.uses[useKey{n.Caller, n.Owner}] {
			if time.Since(earlier.at) < conversation.KeyPackageWindow {
				used += earlier.count
			}
		}
		if used > conversation.MaxKeyPackageUses {
			return persistence.KeyPackageLimit
		}
	}
	for _, p := range wb.KeyPackages {
		if !s.packages[packageKey{p.DID, string(p.Hash)}] {
			return persistence.KeyPackageGone
		}
	}
	return persistence.Appended
}

// requireKeyPackages returns an error if the batch may not use all of its key packages.
func (s *Store) requireKeyPackages(wb *conversation.WriteBatch) error {
	switch s.checkKeyPackages(wb) {
	case persistence.KeyPackageLimit:
		return conversation.NewKeyPackageLimitError()
	case persistence.KeyPackageGone:
		return conversation.NewError(conversation.KeyPackageNotFound, "a key package that the change uses is gone")
	default:
		return nil
	}
}

// Lookup returns the results of earlier requests.
func (s *Store) Lookup(ctx context.Context, convos []string, requests []persistence.RequestKey) ([]*conversation.PriorResult, error) {
	return exec(ctx, s, Call{Op: Lookup, Convos: convos}, func() ([]*conversation.PriorResult, error) {
		out := make([]*conversation.PriorResult, len(requests))
		for i, request := range requests {
			out[i] = s.convos[convos[i]].lookup(request)
		}
		return out, nil
	})
}

// ExecuteDirect executes a request without a claim. It increases the fence, so that a
// late append of a former owner is rejected.
func (s *Store) ExecuteDirect(ctx context.Context, r *conversation.Request, env conversation.Env) (conversation.Result, error) {
	return exec(ctx, s, Call{Op: ExecuteDirect, Convos: []string{r.Convo}}, func() (conversation.Result, error) {
		return s.direct(r, env)
	})
}

func (s *Store) direct(r *conversation.Request, env conversation.Env) (conversation.Result, error) {
	c := s.convos[r.Convo]
	if c == nil {
		return conversation.Result{}, convoNotFound()
	}
	if owner, owned := s.owner(c); owned {
		return conversation.Result{}, &persistence.OwnedElsewhereError{Owner: owner}
	}
	if e := c.lookup(persistence.RequestKeyOf(r)); e != nil {
		return conversation.ReplayResult(r, *e)
	}
	result, wb, err := persistence.Decide(env, c.state, c.fence, r,
		func() (conversation.GroupSource, error) { return c.groupSource(), nil },
		func() (conversation.Consent, error) { return consentOf(c.state), nil })
	if err != nil {
		return conversation.Result{}, err
	}
	if err := s.requireKeyPackages(wb); err != nil {
		return conversation.Result{}, err
	}
	c.session = ""
	c.fence++
	s.apply(r.Convo, c, wb, stateAfter(c.state, wb))
	c.unreadSeq = c.state.Seq
	return result, nil
}

// Create stores a new conversation.
func (s *Store) Create(ctx context.Context, q persistence.CreateRequest) (response []byte, repeated bool, err error) {
	type createResult struct {
		response []byte
		repeated bool
	}
	r := q.Request
	a, err := exec(ctx, s, Call{Op: Create, Convos: []string{r.Convo}}, func() (createResult, error) {
		request := persistence.RequestKey{ID: r.ID, Caller: r.Caller, Endpoint: conversation.OpCreate, Key: r.Key}
		if e := s.convos[r.Convo].lookup(request); e != nil {
			_, err := conversation.ReplayResult(r, *e)
			return createResult{e.Response, true}, err
		}
		if s.convos[r.Convo] != nil {
			return createResult{}, conversation.NewError(conversation.ConvoAlreadyExists, "there is a conversation with this groupId")
		}
		if err := s.requireKeyPackages(q.Batch); err != nil {
			return createResult{}, err
		}
		s.create(q)
		return createResult{q.Response, false}, nil
	})
	return a.response, a.repeated, err
}

func (s *Store) create(q persistence.CreateRequest) {
	wb := *q.Batch
	wb.Records = []conversation.IdempotencyRecord{{
		ID: q.Request.ID, Caller: q.Request.Caller, Endpoint: conversation.OpCreate, Key: q.Request.Key, Digest: q.Request.Digest,
		Result: conversation.Result{ID: q.Request.ID, Epoch: wb.Epoch, Seq: wb.Seq, At: wb.At}, Response: q.Response,
	}}
	c := s.insert(wb.Convo, conversation.State{Creator: q.Convo.Creator})
	s.apply(wb.Convo, c, &wb, stateAfter(c.state, &wb))
}

// UpdateUnread includes new messages in the unread counts.
func (s *Store) UpdateUnread(ctx context.Context, convos []string) error {
	_, err := exec(ctx, s, Call{Op: UpdateUnread, Convos: convos}, func() (struct{}, error) {
		for _, id := range convos {
			if c := s.convos[id]; c != nil {
				c.unreadSeq = c.state.Seq
			}
		}
		return struct{}{}, nil
	})
	return err
}

// MarkRead marks messages up to seq as read by an active member. It returns 0 if none was unread.
func (s *Store) MarkRead(ctx context.Context, convo, caller string, seq int64) (int64, error) {
	return exec(ctx, s, Call{Op: MarkRead, Convos: []string{convo}}, func() (int64, error) {
		c := s.convos[convo]
		if c == nil {
			return 0, convoNotFound()
		}
		if !c.state.Members.Has(caller) {
			return 0, conversation.NewError(conversation.NotMember, "the caller is not a member of this conversation")
		}
		m, seq := c.members[caller], min(seq, c.state.Seq)
		if seq <= m.read || c.appsByOthers(caller, m.read, seq) == 0 {
			return 0, nil
		}
		m.read = seq
		return seq, nil
	})
}

// Epoch returns the current epoch to an active member.
func (s *Store) Epoch(ctx context.Context, convo, caller string) (int64, error) {
	return exec(ctx, s, Call{Op: Epoch, Convos: []string{convo}}, func() (int64, error) {
		c := s.convos[convo]
		if c == nil {
			return 0, convoNotFound()
		}
		if !c.state.Members.Has(caller) {
			return 0, conversation.NewError(conversation.NotMember, "the caller is not a member of this conversation")
		}
		return c.state.Epoch, nil
	})
}

func convoNotFound() error {
	return conversation.NewError(conversation.ConvoNotFound, "there is no such conversation")
}
