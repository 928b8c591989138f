package sqlite

import (
	"context"
	"database/sql"

	"catbird/conversation"
	"catbird/persistence"
)

// loadedConvo is a conversation's row with its owner.
type loadedConvo struct {
	state      conversation.State // without members
	fence, rev int64
	unreadSeq  int64             // the seq up to which unread counts are complete
	rowSeq     int64             // the seq in the row; state.Seq is higher if the log is ahead
	owner      persistence.Owner // zero if no live session has claimed it
}

// load reads the row of a conversation.
func load(c *conn, convo string) (l loadedConvo, found bool, err error) {
	var session, node, address sql.NullString
	found, err = c.row(`
		SELECT c.current_epoch, c.catbird_seq,
			max(c.catbird_seq, coalesce((SELECT max(seq) FROM messages WHERE convo_id = c.id), 0)),
			c.catbird_mls, c.creator_did, c.catbird_fence, c.catbird_folded_seq, s.id, s.node, s.address, c.catbird_replaced_by, c.catbird_protected,
			coalesce(c.catbird_direct, ''), c.catbird_rev
		FROM conversations c LEFT JOIN catbird_sessions s ON s.id = c.catbird_claim AND s.ended = 0
		WHERE c.id = ?1`, convo).
		found(&l.state.Epoch, &l.rowSeq, &l.state.Seq, &l.state.MLS, &l.state.Creator, &l.fence, &l.unreadSeq, &session, &node, &address, &l.state.ReplacedBy,
			&l.state.Protected, &l.state.Direct, &l.rev)
	if session.Valid {
		l.owner = persistence.Owner{Session: session.String, Node: node.String, Address: address.String, Fence: l.fence}
	}
	return l, found, err
}

// activeMembers returns the active members of a conversation.
func activeMembers(c *conn, convo string) (conversation.Members, error) {
	members, err := selectAll(c, func(m *conversation.Member) []any { return []any{&m.DID, (*storedTime)(&m.JoinedAt), &m.Invited} },
		`SELECT member_did, joined_at, catbird_invited FROM members WHERE convo_id = ?1 AND left_at IS NULL ORDER BY member_did`, convo)
	return conversation.NewMembers(members...), err
}

// isSessionLive reports whether a session has not ended.
func isSessionLive(c *conn, session string) (bool, error) {
	var one int
	return c.row(`SELECT 1 FROM catbird_sessions WHERE id = ?1 AND ended = 0`, session).found(&one)
}

// Peek reads conversations in one snapshot, except those whose log is ahead of their row.
func (s *Store) Peek(ctx context.Context, ids []string) ([]*persistence.Peek, error) {
	out := make([]*persistence.Peek, len(ids))
	err := s.snapshot(ctx, "peek", func(c *conn) (err error) {
		for i, id := range ids {
			if out[i], err = peek(c, id); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

func peek(c *conn, convo string) (*persistence.Peek, error) {
	l, found, err := load(c, convo)
	if err != nil || !found || l.rowSeq != l.state.Seq {
		return nil, err
	}
	l.state.Members, err = activeMembers(c, convo)
	return &persistence.Peek{State: l.state, Fence: l.fence, Rev: l.rev, UnreadOutdated: l.unreadSeq < l.state.Seq, Owner: l.owner}, err
}

// Claim claims conversations for a session and loads them.
func (s *Store) Claim(ctx context.Context, session string, ids []string) ([]persistence.ClaimResult, error) {
	out := make([]persistence.ClaimResult, len(ids))
	err := s.write(ctx, "claim", func(c *conn) error {
		ok, err := isSessionLive(c, session)
		if err != nil {
			return err
		}
		if !ok {
			return persistence.ErrSessionExpired
		}
		for i, id := range ids {
			if out[i], err = claim(c, session, id); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

func claim(c *conn, session, convo string) (persistence.ClaimResult, error) {
	out := persistence.ClaimResult{Convo: convo, Outcome: persistence.ClaimNotFound}
	l, found, err := load(c, convo)
	if err != nil || !found {
		return out, err
	}
	if l.owner.Session != "" && l.owner.Session != session {
		out.Outcome, out.Owner = persistence.ClaimOwnedElsewhere, l.owner
		return out, nil
	}
	_, err = c.exec(`UPDATE conversations SET catbird_claim = ?2, catbird_fence = catbird_fence + 1, catbird_seq = ?3 WHERE id = ?1`,
		convo, session, l.state.Seq)
	if err != nil {
		return out, err
	}
	if l.state.Members, err = activeMembers(c, convo); err != nil {
		return out, err
	}
	out.Outcome, out.State, out.Fence = persistence.ClaimGranted, l.state, l.fence+1
	out.UnreadOutdated = l.unreadSeq < l.state.Seq
	return out, nil
}

// Release releases each claim that the session still holds with the same fence.
func (s *Store) Release(ctx context.Context, session string, claims []persistence.Claim) error {
	if len(claims) == 0 {
		return nil
	}
	return s.write(ctx, "release", func(c *conn) error {
		for _, cl := range claims {
			_, err := c.exec(`UPDATE conversations SET catbird_claim = NULL WHERE id = ?1 AND catbird_claim = ?2 AND catbird_fence = ?3`,
				cl.Convo, session, cl.Fence)
			if err != nil {
				return err
			}
		}
		return nil
	})
}
