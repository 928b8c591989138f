package sqlite

import (
	"context"
	"strings"

	"catbird/persistence"
)

// The cost of a message does not depend on the number of members. A conversation's row
// contains the number of its application messages up to catbird_folded_seq
// (catbird_messages). Each member's row contains how many of these the member has sent
// (catbird_own), and how many by others the member has read (catbird_read). The unread
// count is the difference, plus the newer messages by others. So UpdateUnread writes
// only the conversation and the senders. Silent messages are not counted. A message that is
// deleted while it is unread counts as read.

// memberUnread is the unread count of m, a row of members, in c, its conversation.
const memberUnread = `(c.catbird_messages - m.catbird_own - m.catbird_read + (SELECT count(*) FROM messages t WHERE t.convo_id = c.id
	AND t.seq > c.catbird_folded_seq AND t.message_type = 'app' AND t.catbird_silent IS NULL AND t.sender_did IS NOT m.member_did))`

// readSeq is the seq up to which m has read, or NULL if only its unread count is known.
const readSeq = `CASE WHEN m.catbird_read_count = m.catbird_read THEN m.catbird_read_seq END`

// othersUpTo is the number of messages in c not sent by did, up to seq; own is the member's
// catbird_own. Deleted messages after seq count as if they were before it.
func othersUpTo(seq, did, own string) string {
	return strings.NewReplacer("{seq}", seq, "{did}", did, "{own}", own).Replace(`(c.catbird_messages - {own}
	+ (SELECT count(*) FROM messages t WHERE t.convo_id = c.id
		AND t.seq > c.catbird_folded_seq AND t.seq <= {seq} AND t.message_type = 'app' AND t.catbird_silent IS NULL AND t.sender_did IS NOT {did})
	- (SELECT count(*) FROM messages t WHERE t.convo_id = c.id
		AND t.seq > {seq} AND t.seq <= c.catbird_folded_seq AND t.message_type = 'app' AND t.catbird_silent IS NULL AND t.sender_did IS NOT {did}))`)
}

// UpdateUnread includes new messages in the unread counts.
func (s *Store) UpdateUnread(ctx context.Context, convos []string) error {
	_, err := writeEach(ctx, s, "update unread counts", convos, updateUnread)
	return err
}

func updateUnread(c *conn, convo string) error {
	var seq, folded int64
	found, err := c.row(`SELECT catbird_seq, catbird_folded_seq FROM conversations WHERE id = ?1`, convo).found(&seq, &folded)
	if err != nil || !found || folded >= seq {
		return err
	}
	_, err = c.exec(`
		UPDATE members SET catbird_own = catbird_own + sent.messages FROM (
			SELECT sender_did, count(*) AS messages FROM messages
			WHERE convo_id = ?1 AND seq > ?2 AND seq <= ?3 AND message_type = 'app' AND catbird_silent IS NULL GROUP BY sender_did) AS sent
		WHERE convo_id = ?1 AND member_did = sent.sender_did`, convo, folded, seq)
	if err != nil {
		return err
	}
	_, err = c.exec(`
		UPDATE conversations SET catbird_folded_seq = ?3, catbird_messages = catbird_messages + (
			SELECT count(*) FROM messages WHERE convo_id = ?1 AND seq > ?2 AND seq <= ?3 AND message_type = 'app' AND catbird_silent IS NULL)
		WHERE id = ?1`, convo, folded, seq)
	return err
}

// readPosition returns whether the caller is an active member, the end of the log, what the caller
// has read, and what it has read after marking ?3. Without unread messages, it skips the last count.
// It counts from the member's position if that is nearer than the end of the log, and no row in between was deleted.
var readPosition = `
	SELECT m.member_did IS NOT NULL, c.catbird_seq, coalesce(m.catbird_read, 0),
		CASE WHEN m.member_did IS NULL OR ` + memberUnread + ` <= 0 THEN coalesce(m.catbird_read, 0)
			WHEN ?3 - ` + readSeq + ` < c.catbird_folded_seq - ?3 AND m.catbird_read_seq >= c.catbird_trimmed_seq
			THEN m.catbird_read + (SELECT count(*) FROM messages t WHERE t.convo_id = c.id
				AND t.seq > m.catbird_read_seq AND t.seq <= ?3 AND t.message_type = 'app' AND t.catbird_silent IS NULL AND t.sender_did IS NOT ?2)
			ELSE ` + othersUpTo("?3", "?2", "m.catbird_own") + ` END
	FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = ?2 AND m.left_at IS NULL WHERE c.id = ?1`

// MarkRead marks messages up to seq as read. Concurrent calls share a transaction.
func (s *Store) MarkRead(ctx context.Context, convo, caller string, seq int64) (marked int64, err error) {
	return s.marks.MarkRead(ctx, convo, caller, seq)
}

func (s *Store) writeMarks(ctx context.Context, marks []*persistence.ReadMark) error {
	failed, err := writeEach(ctx, s, "mark messages as read", marks, writeMark)
	for _, m := range failed {
		m.Marked, m.Err = 0, err
	}
	return nil
}

func writeMark(c *conn, m *persistence.ReadMark) error {
	var active bool
	var last, before, after int64
	found, err := c.row(readPosition, m.Convo, m.Caller, m.Seq).found(&active, &last, &before, &after)
	if err != nil {
		return err
	}
	if m.Marked, m.Err = 0, membershipError(found, active, nil); m.Err == nil && after > before {
		m.Marked = min(m.Seq, last)
		_, err = c.exec(`UPDATE members SET catbird_read = ?3, catbird_read_count = ?3, catbird_read_seq = ?4 WHERE convo_id = ?1 AND member_did = ?2`,
			m.Convo, m.Caller, after, m.Marked)
	}
	return err
}

// unreadMembers counts recent messages once for each sender, not once for each member. Unread
// messages are always the newest ones. A member therefore has one up to a seq if the unread
// count exceeds the number of later messages by others.
var unreadMembers = `
	WITH sent AS MATERIALIZED (
		SELECT t.sender_did AS did, sum(t.seq > c.catbird_folded_seq) AS uncounted, sum(t.seq > ?2) AS later
		FROM conversations c JOIN messages t ON t.convo_id = c.id AND t.seq > min(?2, c.catbird_folded_seq)
		WHERE c.id = ?1 AND t.message_type = 'app' AND t.catbird_silent IS NULL GROUP BY t.sender_did)
	SELECT m.member_did, c.id, c.catbird_messages - m.catbird_own - m.catbird_read
		+ (SELECT coalesce(sum(uncounted), 0) FROM sent) - coalesce(own.uncounted, 0) AS unread, ` + readSeq + `
	FROM conversations c JOIN members m ON m.convo_id = c.id LEFT JOIN sent own ON own.did = m.member_did
	WHERE c.id = ?1 AND m.left_at IS NULL AND unread > (SELECT coalesce(sum(later), 0) FROM sent) - coalesce(own.later, 0)
		AND NOT ` + memberMuted + `
		AND (NOT m.catbird_invited OR c.catbird_replaces IS NOT NULL AND ` + inheritsConsent("?1", "m.member_did") + `)`

// Unread returns the members who have an unread message up to a seq.
func (s *Store) Unread(ctx context.Context, convos []string, seqs []int64) (out []persistence.UnreadCount, err error) {
	err = s.snapshot(ctx, "read unread counts", func(c *conn) error {
		for i, convo := range convos {
			readers, err := selectAll(c, readerFields, unreadMembers, convo, seqs[i])
			if err != nil {
				return err
			}
			gone, err := selectAll(c, erasableFields, selectErasable+`t INDEXED BY catbird_messages_disappearing WHERE convo_id = ?1 AND `+hasDisappeared, convo, 0)
			if err != nil {
				return err
			}
			disappeared, err := countUnread(c, convo, gone, readers)
			if err != nil {
				return err
			}
			for _, r := range readers {
				r.Count -= disappeared[r.DID]
				out = append(out, r.UnreadCount)
			}
		}
		return nil
	})
	return out, err
}
