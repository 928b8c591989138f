package postgres

import (
	"context"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"catbird/conversation"
	"catbird/persistence"
)

// tailsSQL recognizes a proposal by its expiry.
var tailsSQL = fill(`
SELECT u.n::int, t.protected, t.timer_at, coalesce(e.sender_did, ''), e.message_type = 'commit', e.epoch, e.seq,
	CASE WHEN octet_length(e.ciphertext) <= {bytes} THEN e.ciphertext END, e.created_at
FROM unnest(@convos::text[], @seqs::bigint[]) WITH ORDINALITY u (convo, seq, n)
CROSS JOIN LATERAL (
	SELECT g.sender_did, c.catbird_protected IS TRUE AS protected,
		(SELECT max(n.created_at) FROM catbird_notices n WHERE n.convo_id = u.convo AND n.kind = 'timer') AS timer_at
	FROM conversations c JOIN messages g ON g.convo_id = u.convo AND g.seq = u.seq AND `+notifiable+`
	WHERE c.id = u.convo AND c.catbird_seq <= u.seq + {later} OFFSET 0
) t CROSS JOIN LATERAL (
	({entries} AND m.seq < u.seq AND m.seq >= u.seq - {depth} AND {handshake} ORDER BY m.seq DESC LIMIT {before})
	UNION ALL
	({entries} AND m.seq >= u.seq AND (m.seq = u.seq OR {handshake} OR m.sender_did = t.sender_did AND m.catbird_silent AND `+notExpired+`)
	ORDER BY m.seq LIMIT {from})
) e ORDER BY u.n, e.seq`,
	"entries", `SELECT m.sender_did, m.message_type, m.epoch, m.seq, m.ciphertext, m.created_at FROM messages m WHERE m.convo_id = u.convo AND m.catbird_v IS NOT NULL`,
	"handshake", `(m.message_type = 'commit' OR m.expires_at = @with_commit)`,
	"bytes", strconv.Itoa(persistence.TailBytes), "later", strconv.Itoa(persistence.RecentMessagesDepth), "depth", strconv.Itoa(persistence.TailDepth),
	"before", strconv.Itoa(persistence.TailBefore), "from", strconv.Itoa(persistence.TailFrom))

// Tails returns the entries that the pushes of messages carry.
func (s *Store) Tails(ctx context.Context, messages []persistence.Shown) (tails []persistence.Tail, err error) {
	convos, seqs := make([]string, len(messages)), make([]int64, len(messages))
	for i, m := range messages {
		convos[i], seqs[i] = m.Convo, m.Seq
	}
	args := pgx.NamedArgs{"convos": convos, "seqs": seqs, "with_commit": conversation.ExpiresWithCommit}
	err = s.queryRows(ctx, s.main, "read the entries of pushes", tailsSQL, []any{args},
		func() { tails = make([]persistence.Tail, len(messages)) }, func(r pgx.Rows) error {
			var n int
			var protected, isCommit bool
			var timerAt pgtype.Timestamptz
			m := persistence.Message{Kind: conversation.KindApp}
			if err := r.Scan(&n, &protected, &timerAt, &m.Sender, &isCommit, &m.Epoch, &m.Seq, &m.Ciphertext, &m.CreatedAt); err != nil {
				return err
			}
			if isCommit {
				m.Kind = conversation.KindCommit
			}
			t := &tails[n-1]
			t.Entries, t.Protected, t.TimerAt = append(t.Entries, m), protected, timerAt.Time
			return nil
		})
	return tails, err
}
