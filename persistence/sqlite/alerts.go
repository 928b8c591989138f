package sqlite

import (
	"context"
	"time"

	"catbird/persistence"
)

// memberMuted is true if m, a row of members, has muted c, its conversation.
const memberMuted = `coalesce(m.catbird_muted, CASE WHEN c.catbird_replaces <> '' THEN (
	WITH RECURSIVE earlier (id, muted, depth) AS (
		SELECT c.id, NULL, 0
		UNION ALL
		SELECT s.catbird_replaces, (SELECT o.catbird_muted FROM members o WHERE o.convo_id = s.catbird_replaces AND o.member_did = m.member_did), earlier.depth + 1
		FROM earlier JOIN conversations s ON s.id = earlier.id WHERE earlier.muted IS NULL AND earlier.depth < 8)
	SELECT muted FROM earlier WHERE muted IS NOT NULL) END, 0)`

var (
	// memberAsked is true if the app of m shows c as an invitation.
	memberAsked = `CASE WHEN m.catbird_invited THEN NOT ` + inheritsConsent("c.id", "m.member_did") + ` ELSE 0 END`

	// sharesGroup is true if m, a row of members, and its inviter have both accepted a live group.
	sharesGroup = `EXISTS (SELECT 1 FROM (
		SELECT o.convo_id, o.member_did, m.catbird_added_by AS inviter FROM members o WHERE o.member_did = m.member_did AND o.left_at IS NULL LIMIT ?6
	) shared WHERE (
		SELECT count(*) FROM conversations c CROSS JOIN members m ON m.convo_id = c.id
		WHERE c.id = shared.convo_id AND c.catbird_direct IS NULL AND c.catbird_replaced_by = ''
			AND m.member_did IN (shared.member_did, shared.inviter) AND m.left_at IS NULL AND NOT ` + memberAsked + `
	) = 2)`

	// lastFromFellow is the last message in the window, if every message counts for the invitee m.
	lastFromFellow = `CASE WHEN c.catbird_direct IS NOT NULL AND ` + sharesGroup + ` THEN (
		SELECT iif(g.created_at >= ?2, g.catbird_no, NULL) FROM messages g WHERE g.convo_id = c.id AND ` + notifiable + ` AND +g.created_at <= ?3
			AND g.seq > max(m.catbird_joined_seq, c.catbird_seq - ?5) ORDER BY g.seq DESC LIMIT 1) END`

	selectInvitees = `
	SELECT m.member_did, c.id, coalesce(fellow.seq, g.seq, m.catbird_joined_seq, 0), ` + shownUnread + `, 0
	FROM conversations c CROSS JOIN members m ON m.convo_id = c.id
	LEFT JOIN messages g ON g.catbird_no = (
		SELECT f.catbird_no FROM messages f WHERE f.convo_id = c.id AND f.seq > m.catbird_joined_seq AND f.seq <= m.catbird_joined_seq + ?4
			AND f.message_type = 'app' AND (f.catbird_silent IS NULL OR +f.expires_at = 0) ORDER BY f.seq LIMIT 1) AND ` + notifiable + `
	LEFT JOIN messages fellow ON fellow.catbird_no = ` + lastFromFellow + `
	WHERE c.id = ?1 AND m.catbird_invited AND m.left_at IS NULL
		AND CASE WHEN fellow.seq IS NOT NULL OR m.joined_at BETWEEN ?2 AND ?3 OR g.created_at BETWEEN ?2 AND ?3
			THEN ` + memberAsked + ` AND NOT ` + memberMuted + ` AND NOT ` + hiddenFromMember + ` END
	UNION ALL
	SELECT l.told, l.convo_id, 0, count(DISTINCT r.account), 1 FROM (
		SELECT l.creator AS told, l.* FROM catbird_links l WHERE l.convo_id = ?1
		UNION ALL SELECT a.value, l.* FROM ` + linksWithAdmins + ` WHERE l.convo_id = ?1
	) l CROSS JOIN catbird_join_requests r ON ` + requestOfLink + `
	WHERE ` + linkLive + ` AND ` + requestWaits + `
		AND NOT EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = l.told AND b.blocked = r.account)
	GROUP BY +l.told HAVING max(r.created_at BETWEEN ?2 AND ?3)`

	// The LIMIT of the subquery keeps SQLite from computing the count twice.
	selectBadge = `
	SELECT ?1, * FROM (
		SELECT c.id, CASE WHEN ` + memberMuted + ` AND NOT ` + exceptsMentions + ` THEN 0
			WHEN ` + memberAsked + ` THEN NOT ` + hiddenFromMember + ` ELSE max(` + shownUnread + `, 0) END AS count,
			coalesce(m.catbird_joined_seq, 0), m.catbird_invited IS TRUE, ` + memberMuted + `, c.catbird_replaced_by <> '', false
		FROM members m CROSS JOIN conversations c ON c.id = m.convo_id WHERE m.member_did = ?1 AND m.left_at IS NULL LIMIT ?2
	) WHERE count > 0
	UNION ALL
	SELECT ?1, '', 0, 0, false, false, false, true FROM (SELECT 1 FROM members WHERE member_did = ?1 AND left_at IS NULL LIMIT 1 OFFSET ?2 - 1)`

	selectSettled = `
	SELECT ?1, ?2 WHERE NOT EXISTS (
		SELECT 1 FROM members m CROSS JOIN conversations c ON c.id = m.convo_id
		WHERE m.member_did = ?1 AND m.convo_id = ?2 AND m.left_at IS NULL AND NOT ` + memberMuted + `
			AND CASE WHEN ` + memberAsked + ` THEN NOT ` + hiddenFromMember + ` ELSE ` + shownUnread + ` > 0 END)`
)

// Invitees returns the members who were invited, or got their first message, within a window.
func (s *Store) Invitees(ctx context.Context, windows []persistence.Window) (out []persistence.Invitee, err error) {
	err = s.snapshot(ctx, "read invitees", func(c *conn) error {
		for _, w := range windows {
			found, err := selectAll(c, func(i *persistence.Invitee) []any { return []any{&i.DID, &i.Convo, &i.Seq, &i.Unread, &i.Request} },
				selectInvitees, w.Convo, micros(w.Since), micros(w.Until), persistence.FirstMessageDepth,
				persistence.RecentMessagesDepth, persistence.BadgeDepth, micros(time.Now()))
			if err != nil {
				return err
			}
			out = append(out, found...)
		}
		return nil
	})
	return out, err
}

// RecentInvitations returns the conversations with recent open invitations.
func (s *Store) RecentInvitations(ctx context.Context, since time.Time, limit int) ([]persistence.Window, error) {
	return queryAll(ctx, s, "read recent invitations", func(w *persistence.Window) []any {
		return []any{&w.Convo, (*storedTime)(&w.Since), (*storedTime)(&w.Until)}
	}, `SELECT convo_id, ?1, max(created_at) FROM (
		SELECT convo_id, created_at FROM catbird_invitations INDEXED BY catbird_invitations_created WHERE created_at >= ?1 AND NOT ended
		UNION ALL
		SELECT l.convo_id, r.created_at FROM catbird_join_requests r CROSS JOIN catbird_links l ON `+requestOfLink+` WHERE r.created_at >= ?1
	) GROUP BY convo_id LIMIT ?2`, micros(since), limit)
}

// Badges returns the total of unread messages and invitations of each DID.
func (s *Store) Badges(ctx context.Context, dids []string) ([]persistence.Badge, error) {
	var rows []persistence.BadgeRow
	err := s.snapshot(ctx, "read badges", func(c *conn) error {
		for _, did := range dids {
			found, err := selectAll(c, func(r *persistence.BadgeRow) []any {
				return []any{&r.DID, &r.Convo, &r.Count, &r.JoinedSeq, &r.Invited, &r.OnlyMentions, &r.Replaced, &r.IsLast}
			}, selectBadge, did, persistence.BadgeDepth)
			if err != nil {
				return err
			}
			rows = append(rows, found...)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return persistence.NewBadges(dids, rows), nil
}

// Settled returns the recipients who need no notification any more.
func (s *Store) Settled(ctx context.Context, recipients []persistence.Recipient) (out []persistence.Recipient, err error) {
	err = s.snapshot(ctx, "read settled notifications", func(c *conn) error {
		for _, r := range recipients {
			found, err := selectAll(c, func(r *persistence.Recipient) []any { return []any{&r.DID, &r.Convo} }, selectSettled, r.DID, r.Convo)
			if err != nil {
				return err
			}
			out = append(out, found...)
		}
		return nil
	})
	return out, err
}
