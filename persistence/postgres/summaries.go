package postgres

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"catbird/conversation"
	"catbird/persistence"
)

const deviceSummarySQL = `
SELECT EXISTS (SELECT FROM catbird_history_requests WHERE account = $1),
	EXISTS (SELECT FROM welcome_messages WHERE recipient_did = $2 AND coalesce(catbird_device, '') = $3 AND consumed IS NOT TRUE)
		OR EXISTS (SELECT FROM welcome_messages WHERE recipient_did = $2 AND coalesce(catbird_device, '') = $3 AND catbird_past),
	EXISTS (SELECT FROM catbird_blocks WHERE account = $1),
	EXISTS (SELECT FROM catbird_backups WHERE account = $1),
	EXISTS (SELECT FROM catbird_links WHERE creator = $1) OR EXISTS (SELECT FROM catbird_join_requests WHERE account = $1)
		OR EXISTS (SELECT FROM members m CROSS JOIN LATERAL (SELECT convo_id FROM catbird_links WHERE convo_id = m.convo_id LIMIT 1) l
			WHERE m.member_did = $1 AND m.left_at IS NULL
				AND (SELECT $1 = ANY(string_to_array(g.admins, ' ')) FROM catbird_groups g WHERE g.convo_id = l.convo_id)),
	(SELECT public_key FROM catbird_push_key), coalesce(s.endpoint, ''), s.p256dh, s.auth, s.server_key, coalesce(s.url, ''), coalesce(s.max_size, 0),
	(SELECT ended_push FROM catbird_devices WHERE did = $2 AND id = $3)
FROM (SELECT) one LEFT JOIN catbird_push_subscriptions s ON s.account = $1 AND s.did = $2 AND s.device = $3`

func scanDeviceSummary(r pgx.CollectableRow) (d persistence.DeviceSummary, err error) {
	err = r.Scan(&d.HistoryRequests, &d.Welcomes, &d.Blocks, &d.Backups, &d.Links,
		&d.PushKey, &d.Push.Endpoint, &d.Push.P256DH, &d.Push.Auth, &d.Push.ServerKey, &d.Push.URL, &d.Push.MaxSize, &d.EndedPush)
	return d, err
}

// DeviceSummary returns what a device has to look at.
func (s *Store) DeviceSummary(ctx context.Context, did, device string) (persistence.DeviceSummary, error) {
	found, err := readShared(ctx, s, "read a device's summary", scanDeviceSummary, deviceSummarySQL, conversation.Account(did), did, device)
	if err != nil {
		return persistence.DeviceSummary{}, err
	}
	return found[0], nil
}

// isCurrent is true if the notification u of m, a row of members in c, is not outdated.
var isCurrent = fill(`(NOT {muted} AND ({invited} OR u.seq::bigint >= coalesce(m.catbird_joined_seq, 0) AND {unread} > 0 AND (
	SELECT true FROM messages g WHERE g.convo_id = u.convo AND g.catbird_v IS NOT NULL AND g.seq = u.seq::bigint AND {not_expired} LIMIT 1))) IS TRUE`,
	"muted", memberMuted, "invited", memberInvited, "unread", shownUnread, "not_expired", strings.ReplaceAll(notExpired, "m.", "g."))

// notificationsSQL returns the position, from 1, and {current} of each notification of an active member. A read has one
// element in each array (see readJointly), so its conversations and seqs are separated by spaces.
const notificationsSQL = `
SELECT r.n, u.n, found.* FROM unnest($1::text[], $2::text[], $3::text[]) WITH ORDINALITY r (did, convos, seqs, n)
CROSS JOIN LATERAL unnest(string_to_array(r.convos, ' '), string_to_array(r.seqs, ' ')) WITH ORDINALITY u (convo, seq, n)
CROSS JOIN LATERAL (SELECT {current} FROM members m JOIN conversations c ON c.id = u.convo
	WHERE m.convo_id = u.convo AND m.member_did = r.did AND m.left_at IS NULL OFFSET 0) found`

var (
	usualNotificationsSQL = fill(notificationsSQL, "current", `CASE WHEN `+usualMember+` THEN `+ifUsual(isCurrent)+` END`)
	allNotificationsSQL   = fill(notificationsSQL, "current", memberVisible("r.did")+` AND `+isCurrent)
)

type notificationRow struct {
	position int
	current  pgtype.Bool
}

func scanNotificationRow(row pgx.CollectableRow) (n notificationRow, err error) {
	err = row.Scan(&n.position, &n.current)
	return n, err
}

// Outdated reports which notifications a device should close.
func (s *Store) Outdated(ctx context.Context, caller string, shown []persistence.Shown) ([]bool, error) {
	convos, seqs := make([]string, len(shown)), make([]string, len(shown))
	for i, n := range shown {
		convos[i], seqs[i] = n.Convo, strconv.FormatInt(n.Seq, 10)
	}
	read := func(sql string) ([]notificationRow, error) {
		return readJointly(ctx, s, "check notifications", scanNotificationRow, sql, caller, strings.Join(convos, " "), strings.Join(seqs, " "))
	}
	rows, err := read(usualNotificationsSQL)
	if slices.ContainsFunc(rows, func(n notificationRow) bool { return !n.current.Valid }) {
		rows, err = read(allNotificationsSQL)
	}
	if err != nil {
		return nil, err
	}
	outdated := slices.Repeat([]bool{true}, len(shown))
	for _, n := range rows {
		outdated[n.position-1] = !n.current.Bool
	}
	return outdated, nil
}
