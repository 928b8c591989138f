package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// The legacy server reads and writes members.unread_count. While it uses the database, unread
// counts are stored there. Each member's row also contains the seq up to which it includes
// Catbird's messages (catbird_counted_seq), and UpdateUnread writes all members.

// updateUnreadByMemberSQL adds new application messages to the counts of all active
// members in locked conversations.
//
// It sorts members and messages by seq, newest first. Running sums then give each member
// the number of messages after its catbird_counted_seq, in total and by the member
// itself. So the cost is one sort, however different the members' positions are.
const updateUnreadByMemberSQL = `
WITH conv AS MATERIALIZED (
	SELECT c.* FROM unnest($1::text[]) u (id)
	CROSS JOIN LATERAL (
		SELECT c.id, c.ctid AS at, c.catbird_seq AS seq FROM conversations c
		WHERE c.id = u.id AND c.catbird_messages IS NULL AND c.catbird_seq > coalesce(c.catbird_folded_seq, 0) OFFSET 0
	) c
), mem AS MATERIALIZED (
	SELECT conv.id, conv.seq, m.did, m.counted FROM conv
	CROSS JOIN LATERAL (
		SELECT m.member_did AS did, coalesce(m.catbird_counted_seq, (
			SELECT max(g.seq) FROM messages g
			WHERE g.convo_id = conv.id AND g.catbird_v IS NOT NULL AND g.created_at <= m.joined_at), 0) AS counted
		FROM members m WHERE m.convo_id = conv.id AND m.left_at IS NULL OFFSET 0
	) m WHERE m.counted < conv.seq
), low AS MATERIALIZED (
	SELECT id, seq, min(counted) AS counted FROM mem GROUP BY id, seq
), line AS (
	SELECT id, seq, counted AS place, did, 0 AS message, 0 AS counts FROM mem
	UNION ALL
	SELECT low.id, low.seq, g.seq, g.sender_did, 1, (g.catbird_silent IS NULL)::int FROM low
	CROSS JOIN LATERAL (
		SELECT g.seq, g.sender_did, g.catbird_silent FROM messages g
		WHERE g.convo_id = low.id AND g.catbird_v IS NOT NULL AND g.message_type = 'app' AND g.seq > low.counted AND g.seq <= low.seq
		OFFSET 0
	) g
), sums AS MATERIALIZED (
	SELECT id, seq, did, message,
		sum(counts) OVER (PARTITION BY id ORDER BY place DESC, message ROWS UNBOUNDED PRECEDING) AS total,
		sum(counts) OVER by_sender AS own, sum(message) OVER by_sender AS sent
	FROM line WINDOW by_sender AS (PARTITION BY id, did ORDER BY place DESC, message ROWS UNBOUNDED PRECEDING)
), counted AS (
	UPDATE members m SET unread_count = coalesce(m.unread_count, 0) + sums.total - sums.own, catbird_counted_seq = sums.seq,
		catbird_invited = m.catbird_invited AND sums.sent = 0
	FROM sums WHERE sums.message = 0 AND m.convo_id = sums.id AND m.member_did = sums.did
)
UPDATE conversations c SET catbird_folded_seq = conv.seq FROM conv WHERE c.ctid = conv.at`

// recountByMemberSQL converts conversations to counts by member.
var recountByMemberSQL = recountSQL("c.catbird_messages IS NOT NULL", "catbird_messages = NULL, catbird_legacy_rows = NULL",
	"unread_count = l.unread, catbird_counted_seq = l.seq")

// markReadByMemberSQL sets the unread count to the number of messages by others after
// seq, if that is lower. It ignores messages from before the member joined: the member
// may have left and joined again since it read them.
var markReadByMemberSQL = fill(`
UPDATE members m SET unread_count = l.unread, catbird_counted_seq = l.seq, catbird_invited = m.catbird_invited AND l.invited
FROM (
	SELECT r.seq, {invited} AS invited, {unread} AS before, (
		SELECT count(*) FROM messages g WHERE g.convo_id = $1 AND g.catbird_v IS NOT NULL AND g.message_type = 'app'
			AND g.seq > r.read AND g.sender_did IS DISTINCT FROM $2 AND g.catbird_silent IS NULL
	) + (
		SELECT count(*) FROM messages g WHERE g.convo_id = $1 AND g.catbird_v IS NULL AND g.message_type = 'app'
			AND coalesce(g.seq, 0) > r.read AND g.sender_did IS DISTINCT FROM $2 AND g.catbird_silent IS NULL
	) AS unread
	FROM conversations c JOIN members m ON m.convo_id = c.id
	CROSS JOIN LATERAL (SELECT {current_seq} AS seq, greatest($3::bigint, m.catbird_joined_seq) AS read OFFSET 0) r
	WHERE c.id = $1 AND c.catbird_messages IS NULL AND m.member_did = $2
	OFFSET 0
) l
WHERE m.convo_id = $1 AND m.member_did = $2 AND m.left_at IS NULL AND l.unread < l.before`,
	"invited", memberInvited, "unread", memberUnread, "current_seq", currentSeq)

// convertToMemberCounts converts all conversations to counts by member, for the legacy server.
func (s *Store) convertToMemberCounts(ctx context.Context) error {
	for from, more := "", true; more; {
		var last string
		var ids []string
		err := s.queryRows(ctx, s.main, "find conversations without counts by member", listCountFormsSQL, []any{from, countBatch},
			func() { ids, more = nil, false }, func(r pgx.Rows) error {
				var byMember bool
				err := r.Scan(&last, &byMember)
				if more = true; !byMember {
					ids = append(ids, last)
				}
				return err
			})
		if err != nil {
			return err
		}
		if err := s.countUnread(ctx, ids); err != nil {
			return err
		}
		from = last
	}
	return nil
}

// countBatch is the number of conversations that one statement checks.
const countBatch = 500

const listCountFormsSQL = `SELECT id, catbird_messages IS NULL FROM conversations WHERE id > $1 ORDER BY id LIMIT $2`
