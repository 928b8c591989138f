package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// claimSQL claims the conversations that may be claimed, and updates their epoch and seq from their
// logs. If Catbird has written no rows to a conversation, its unread counts are marked as up to
// date.
const claimSQL = `
UPDATE conversations c SET
	catbird_claim = $2,
	catbird_fence = coalesce(c.catbird_fence, 0) + 1,
	current_epoch = l.epoch,
	catbird_seq = l.seq,
	catbird_folded_seq = CASE WHEN c.catbird_folded_seq IS NULL AND l.marked IS NULL THEN l.seq ELSE c.catbird_folded_seq END
FROM (
	SELECT c.ctid AS at, ` + currentEpoch + ` AS epoch, ` + currentSeq + ` AS seq, ` + maxSeq + ` AS marked
	FROM unnest($1::text[]) u (id)
	CROSS JOIN LATERAL (SELECT c.ctid, c.* FROM conversations c WHERE c.id = u.id OFFSET 0) c
) l
WHERE c.ctid = l.at
	AND (SELECT NOT s.ended FROM catbird_sessions s WHERE s.id = $2)
	AND (c.catbird_claim IS NULL OR c.catbird_claim = $2
		OR (SELECT NOT s.ended FROM catbird_sessions s WHERE s.id = c.catbird_claim) IS NOT TRUE)
RETURNING c.id`

const sessionLiveSQL = `SELECT EXISTS (SELECT FROM catbird_sessions s WHERE s.id = $1 AND NOT s.ended)`

// Peek reads conversations with one statement, except those whose state may depend on rows of the legacy server.
func (s *Store) Peek(ctx context.Context, ids []string) ([]*persistence.Peek, error) {
	var found map[string]*loadedConvo
	err := s.pipeline(ctx, s.journal, "peek", reads, func(b *pgx.Batch) { found = queueState(b, stateByRowSQL, ids) })
	if err != nil {
		return nil, err
	}
	out := make([]*persistence.Peek, len(ids))
	for i, id := range ids {
		if l := found[id]; l != nil && !l.byMember && (l.state.MLS || !l.legacyRows) {
			out[i] = &persistence.Peek{State: l.state, Fence: l.row.Fence, Rev: l.rev, UnreadOutdated: l.row.Seq > l.unreadSeq, Owner: l.owner}
		}
	}
	return out, nil
}

// Claim claims conversations for a session and loads them, in one transaction.
func (s *Store) Claim(ctx context.Context, session string, ids []string) ([]persistence.ClaimResult, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	var live bool
	var granted map[string]bool
	var found map[string]*loadedConvo
	err := s.pipeline(ctx, s.journal, "claim", changes, func(b *pgx.Batch) {
		granted = make(map[string]bool, len(ids))
		b.Queue(lockSQL, ids)
		b.Queue(claimSQL, ids, session).Query(eachRow(func(rows pgx.Rows) error {
			var id string
			err := rows.Scan(&id)
			granted[id] = true
			return err
		}))
		found = queueLoad(b, stateByRowSQL, ids)
		b.Queue(sessionLiveSQL, session).QueryRow(func(row pgx.Row) error { return row.Scan(&live) })
	})
	if err != nil {
		return nil, err
	}
	if !live {
		return nil, persistence.ErrSessionExpired
	}
	out := make([]persistence.ClaimResult, len(ids))
	for i, id := range ids {
		out[i] = claimResult(id, found[id], granted[id])
	}
	return out, nil
}

func claimResult(id string, l *loadedConvo, granted bool) persistence.ClaimResult {
	c := persistence.ClaimResult{Convo: id}
	switch {
	case l == nil:
		c.Outcome = persistence.ClaimNotFound
	case !granted:
		c.Outcome, c.Owner = persistence.ClaimOwnedElsewhere, l.owner
	default:
		c.Outcome, c.State, c.Fence, c.UnreadOutdated = persistence.ClaimGranted, l.state, l.row.Fence, l.row.Seq > l.unreadSeq
	}
	return c
}

const releaseSQL = `
UPDATE conversations c SET catbird_claim = NULL
FROM (
	SELECT c.at FROM unnest($1::text[], $2::bigint[]) r (id, fence)
	CROSS JOIN LATERAL (
		SELECT c.ctid AS at FROM conversations c WHERE c.id = r.id AND c.catbird_claim = $3 AND c.catbird_fence = r.fence OFFSET 0
	) c
) r
WHERE c.ctid = r.at`

// Release releases each claim that the session still holds with the same fence.
func (s *Store) Release(ctx context.Context, session string, claims []persistence.Claim) error {
	if len(claims) == 0 {
		return nil
	}
	ids, fences := make([]string, len(claims)), make([]int64, len(claims))
	for i, c := range claims {
		ids[i], fences[i] = c.Convo, c.Fence
	}
	return s.pipeline(ctx, s.journal, "release", changes, func(b *pgx.Batch) {
		b.Queue(lockSQL, ids)
		b.Queue(releaseSQL, ids, fences, session)
	})
}
