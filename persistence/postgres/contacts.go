package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	markDirectSQL = `UPDATE conversations SET catbird_direct = @pair WHERE id = @convo`

	// lockPairSQL serializes the changes that make a direct conversation of one pair live.
	lockPairSQL = `SELECT pg_advisory_xact_lock(hashtextextended('catbird direct ' || @pair::text, 0))`

	// checkDirectSQL refuses a batch if its pair has another live conversation.
	checkDirectSQL = `
SELECT catbird_refuse('direct', '') FROM conversations c
WHERE c.id = @convo AND ` + convoWritten + ` AND EXISTS (SELECT FROM conversations o
	WHERE o.catbird_direct = @pair AND o.id <> c.id AND o.catbird_replaced_by IS NULL
		AND (SELECT count(*) FROM members m WHERE m.convo_id = o.id AND m.left_at IS NULL) >= 2)`

	directConvoSQL = `
SELECT c.id FROM conversations c
WHERE c.catbird_direct = @pair AND c.catbird_replaced_by IS NULL
	AND (SELECT count(*) FROM members m WHERE m.convo_id = c.id AND m.left_at IS NULL) >= 2
	AND NOT catbird_is_hidden(c.id, @caller)
ORDER BY c.id LIMIT 1`

	reachableSQL = `
SELECT d.did FROM unnest(@dids::text[]) WITH ORDINALITY d (did, n)
WHERE (SELECT true FROM {key_packages} k
		WHERE k.did = d.did AND (@suite::text = '' OR k.cipher_suite = @suite) AND ` + keyPackageUsable + ` LIMIT 1)
	AND (SELECT true FROM catbird_blocks b WHERE b.account = split_part(d.did, '#', 1) AND b.blocked = @caller) IS NULL
ORDER BY d.n`
)

// queueDirectCheck queues the check of a batch that completes a direct conversation.
func queueDirectCheck(b *pgx.Batch, wb *conversation.WriteBatch) {
	if wb.Completes != "" {
		args := pgx.NamedArgs{"convo": wb.Convo, "pair": string(wb.Completes)}
		b.Queue(lockPairSQL, args)
		b.Queue(checkDirectSQL, args)
	}
}

// DirectConvo returns the ID of the live direct conversation of two accounts, or "".
func (s *Store) DirectConvo(ctx context.Context, caller, other string) (id string, err error) {
	args := pgx.NamedArgs{"pair": string(conversation.NewPair(caller, other)), "caller": caller}
	err = s.queryRows(ctx, s.main, "find a direct conversation", directConvoSQL, []any{args},
		func() { id = "" }, func(rows pgx.Rows) error { return rows.Scan(&id) })
	return id, err
}

// Reachable returns the DIDs that have a key package for the caller.
func (s *Store) Reachable(ctx context.Context, q persistence.KeyPackagesQuery) (dids []string, err error) {
	st, err := s.requirePrepared()
	if err != nil {
		return nil, err
	}
	args := pgx.NamedArgs{"dids": q.DIDs, "suite": q.CipherSuite, "caller": conversation.Account(q.Caller)}
	err = s.queryRows(ctx, s.main, "find reachable accounts", st.reachable, []any{args}, func() { dids = nil }, func(rows pgx.Rows) error {
		dids = append(dids, "")
		return rows.Scan(&dids[len(dids)-1])
	})
	return dids, err
}
