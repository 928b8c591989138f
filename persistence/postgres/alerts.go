package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	// memberMuted is true if m, a row of members, has muted c, its conversation.
	memberMuted = `coalesce(m.catbird_muted, c.catbird_replaces IS NOT NULL AND catbird_inherits_mute(c.id, m.member_did))`

	// memberAsked is true if the app of m shows c as an invitation.
	memberAsked = `(` + memberInvited + ` AND (c.catbird_replaces IS NULL OR NOT catbird_inherits_consent(c.id, m.member_did)))`

	recentInvitationsSQL = `
SELECT convo_id, @since::timestamptz, max(created_at) FROM (
	SELECT convo_id, created_at FROM catbird_invitations WHERE created_at >= @since AND NOT ended
	UNION ALL
	SELECT (SELECT l.convo_id FROM catbird_links l WHERE l.creator = r.creator AND l.link_key = r.link_key), r.created_at
	FROM catbird_join_requests r WHERE r.created_at >= @since
) recent GROUP BY convo_id LIMIT @limit`

	// sharesGroup is true if m, a row of members, and its inviter have both accepted a live group.
	sharesGroup = `(SELECT true FROM (
		SELECT o.convo_id, o.member_did, m.catbird_added_by AS inviter FROM members o WHERE o.member_did = m.member_did ORDER BY o.convo_id LIMIT @memberships
	) s WHERE (
		SELECT count(*) FROM members m CROSS JOIN LATERAL (SELECT * FROM conversations c WHERE c.id = m.convo_id OFFSET 0) c
		WHERE m.convo_id = s.convo_id AND m.member_did IN (s.member_did, s.inviter) AND m.left_at IS NULL
			AND c.catbird_direct IS NULL AND c.catbird_replaced_by IS NULL AND NOT ` + memberAsked + `
	) = 2 LIMIT 1)`

	// lastFromFellow is the seq of the last message in the window u, if every message counts for the invitee m.
	lastFromFellow = `CASE WHEN c.catbird_direct IS NOT NULL THEN (
	SELECT CASE WHEN g.created_at >= u.since THEN CASE WHEN ` + sharesGroup + ` THEN g.seq END END FROM (
		SELECT g.seq, g.created_at FROM messages g WHERE g.convo_id = c.id AND ` + notifiable + ` AND g.created_at <= u.until
			AND g.seq > greatest(m.catbird_joined_seq, c.catbird_seq - @recent::bigint) ORDER BY g.seq DESC LIMIT 1
	) g) END`

	windowsSQL = `unnest(@convos::text[], @since::timestamptz[], @until::timestamptz[]) u (id, since, until)`

	creatorsToNotifySQL = `
SELECT w.account, u.id, 0, w.accounts, true FROM ` + windowsSQL + ` CROSS JOIN LATERAL (
	SELECT told.account, count(DISTINCT r.account) AS accounts FROM (SELECT * FROM catbird_links l WHERE l.convo_id = u.id AND ` + linkLive + ` OFFSET 0) l
	CROSS JOIN LATERAL (SELECT * ` + requestsOfLink + ` AND ` + requestWaits + ` OFFSET 0) r
	CROSS JOIN LATERAL (SELECT l.creator AS account UNION ALL ` + adminsOfLink + ` OFFSET 0) told
	WHERE (SELECT true FROM catbird_blocks b WHERE b.account = told.account AND b.blocked = r.account) IS NULL
	GROUP BY told.account HAVING bool_or(r.created_at BETWEEN u.since AND u.until)
) w`
)

var (
	inviteesSQL = `
SELECT m.member_did, c.id, coalesce(fellow.seq, f.seq, m.catbird_joined_seq, 0), greatest(` + shownUnread + `, 0)::bigint, false
FROM ` + windowsSQL + `
CROSS JOIN LATERAL (SELECT * FROM members m WHERE m.convo_id = u.id AND m.catbird_invited AND m.left_at IS NULL OFFSET 0) m
CROSS JOIN LATERAL (SELECT * FROM conversations c WHERE c.id = m.convo_id OFFSET 0) c
LEFT JOIN LATERAL (
	SELECT g.seq, g.created_at, ` + notifiable + ` AS notifiable FROM messages g
	WHERE g.convo_id = c.id AND g.catbird_v IS NOT NULL AND g.seq > m.catbird_joined_seq AND g.seq <= m.catbird_joined_seq + @depth::bigint
		AND g.message_type = 'app' AND (g.catbird_silent IS NULL OR g.expires_at = ` + tombstoneExpiry + `)
	ORDER BY g.seq LIMIT 1
) f ON f.notifiable
CROSS JOIN LATERAL (SELECT ` + lastFromFellow + ` AS seq OFFSET 0) fellow
WHERE CASE WHEN fellow.seq IS NOT NULL OR m.joined_at BETWEEN u.since AND u.until OR f.created_at BETWEEN u.since AND u.until
	THEN ` + memberAsked + ` AND NOT ` + memberMuted + ` AND ` + memberVisible("m.member_did") + ` END
UNION ALL` + creatorsToNotifySQL

	badgesSQL = `
SELECT u.did, w.* FROM unnest(@dids::text[]) u (did) CROSS JOIN LATERAL (
	SELECT c.id, x.count, coalesce(m.catbird_joined_seq, 0), m.catbird_invited IS TRUE, ` + memberMuted + `, c.catbird_replaced_by IS NOT NULL, m.n = @depth
	FROM (SELECT *, row_number() OVER () AS n FROM (SELECT * FROM members m WHERE m.member_did = u.did ORDER BY m.convo_id LIMIT @depth) m) m
	CROSS JOIN LATERAL (SELECT * FROM conversations c WHERE c.id = m.convo_id OFFSET 0) c
	CROSS JOIN LATERAL (SELECT (CASE WHEN m.left_at IS NOT NULL OR ` + memberMuted + ` AND NOT ` + exceptsMentions + ` THEN 0
		WHEN ` + memberAsked + ` THEN ` + notHidden("c.id", "u.did") + `::int ELSE greatest(` + shownUnread + `, 0) END)::bigint AS count OFFSET 0) x
	WHERE x.count > 0 OR m.n = @depth OFFSET 0
) w`

	settledSQL = `
SELECT u.did, u.convo FROM unnest(@dids::text[], @convos::text[]) u (did, convo) WHERE (
	SELECT CASE WHEN m.left_at IS NOT NULL OR ` + memberMuted + ` THEN false
		WHEN ` + memberAsked + ` THEN ` + notHidden("c.id", "u.did") + ` ELSE ` + shownUnread + ` > 0 END
	FROM (SELECT * FROM members m WHERE m.convo_id = u.convo AND m.member_did = u.did OFFSET 0) m
	CROSS JOIN LATERAL (SELECT * FROM conversations c WHERE c.id = m.convo_id OFFSET 0) c
) IS NOT TRUE`
)

// Invitees returns the members who were invited, or got their first message, within a window.
func (s *Store) Invitees(ctx context.Context, windows []persistence.Window) ([]persistence.Invitee, error) {
	convos, since, until := make([]string, len(windows)), make([]time.Time, len(windows)), make([]time.Time, len(windows))
	for i, w := range windows {
		convos[i], since[i], until[i] = w.Convo, w.Since, w.Until
	}
	return selectAll[persistence.Invitee](ctx, s, "read invitees", reads, inviteesSQL, pgx.NamedArgs{
		"convos": convos, "since": since, "until": until, "depth": persistence.FirstMessageDepth,
		"recent": persistence.RecentMessagesDepth, "memberships": persistence.BadgeDepth,
	})
}

// RecentInvitations returns the conversations with recent open invitations.
func (s *Store) RecentInvitations(ctx context.Context, since time.Time, limit int) ([]persistence.Window, error) {
	return selectAll[persistence.Window](ctx, s, "read recent invitations", reads, recentInvitationsSQL, pgx.NamedArgs{"since": since, "limit": limit})
}

// Badges returns the total of unread messages and invitations of each DID.
func (s *Store) Badges(ctx context.Context, dids []string) ([]persistence.Badge, error) {
	rows, err := selectAll[persistence.BadgeRow](ctx, s, "read badges", reads, badgesSQL, pgx.NamedArgs{"dids": dids, "depth": persistence.BadgeDepth})
	if err != nil {
		return nil, err
	}
	return persistence.NewBadges(dids, rows), nil
}

// Settled returns the recipients who need no notification any more.
func (s *Store) Settled(ctx context.Context, recipients []persistence.Recipient) ([]persistence.Recipient, error) {
	dids, convos := make([]string, len(recipients)), make([]string, len(recipients))
	for i, r := range recipients {
		dids[i], convos[i] = r.DID, r.Convo
	}
	return selectAll[persistence.Recipient](ctx, s, "read settled notifications", reads, settledSQL, pgx.NamedArgs{"dids": dids, "convos": convos})
}
