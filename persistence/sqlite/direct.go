package sqlite

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// ExecuteDirect executes a request in one transaction, without a claim.
func (s *Store) ExecuteDirect(ctx context.Context, r *conversation.Request, env conversation.Env) (conversation.Result, error) {
	var res conversation.Result
	var stored *conversation.WriteBatch
	err := s.write(ctx, "execute "+string(r.Command.Op()), func(c *conn) (err error) {
		res, stored, err = executeDirect(c, r, env)
		return err
	})
	if err != nil {
		return conversation.Result{}, err
	}
	if stored != nil && env.Stored != nil {
		env.Stored(stored)
	}
	return res, nil
}

// executeDirect rejects the request if any live session has claimed the conversation. That includes
// this node's session, whose in-memory state would become stale. It returns the batch that it
// wrote, or nil if the request had already been executed.
func executeDirect(c *conn, r *conversation.Request, env conversation.Env) (conversation.Result, *conversation.WriteBatch, error) {
	l, found, err := load(c, r.Convo)
	if err != nil {
		return conversation.Result{}, nil, err
	}
	if l.owner.Session != "" {
		return conversation.Result{}, nil, &persistence.OwnedElsewhereError{Owner: l.owner}
	}
	prior, err := lookup(c, r.Convo, persistence.RequestKeyOf(r))
	if err != nil {
		return conversation.Result{}, nil, err
	}
	if prior != nil {
		res, err := conversation.ReplayResult(r, *prior)
		return res, nil, err
	}
	if !found {
		return conversation.Result{}, nil, convoNotFound()
	}
	if l.state.Members, err = activeMembers(c, r.Convo); err != nil {
		return conversation.Result{}, nil, err
	}
	result, wb, err := persistence.Decide(env, l.state, l.fence, r,
		func() (conversation.GroupSource, error) { return loadGroup(c, r.Convo) },
		func() (conversation.Consent, error) { return loadConsent(c, r.Convo) })
	if err != nil {
		return conversation.Result{}, nil, err
	}
	return result, wb, writeDirect(c, wb)
}

// writeDirect writes a batch and updates the unread counts. It removes the expired claim
// and increases the fence, so that a late append of the former owner is rejected.
func writeDirect(c *conn, wb *conversation.WriteBatch) error {
	if err := requireKeyPackages(c, wb); err != nil {
		return err
	}
	if err := apply(c, wb); err != nil {
		return err
	}
	_, err := c.exec(`UPDATE conversations SET catbird_claim = NULL, catbird_fence = catbird_fence + 1 WHERE id = ?1`, wb.Convo)
	if err != nil {
		return err
	}
	return updateUnread(c, wb.Convo)
}

func convoNotFound() error {
	return conversation.NewError(conversation.ConvoNotFound, "there is no such conversation")
}

func notMember() error {
	return conversation.NewError(conversation.NotMember, "the caller is not a member of this conversation")
}

// requireKeyPackages returns an error if the batch may not use all of its key packages, or
// fails another check of checkBatch.
func requireKeyPackages(c *conn, wb *conversation.WriteBatch) error {
	switch outcome, err := checkBatch(c, wb); {
	case err != nil:
		return err
	case outcome == persistence.Refused:
		return wb.Refusal
	case outcome == persistence.KeyPackageLimit:
		return conversation.NewKeyPackageLimitError()
	case outcome == persistence.KeyPackageGone:
		return conversation.NewError(conversation.KeyPackageNotFound, "a key package that the change uses is gone")
	default:
		return nil
	}
}
