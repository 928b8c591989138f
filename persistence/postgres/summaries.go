package postgres

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

const deviceSummarySQL = `
SELECT EXISTS (SELECT FROM catbird_history_requests WHERE account = $1),
	EXISTS (SELECT FROM welcome_messages WHERE recipient_did = $2 AND coalesce(catbird_device, '') = $3 AND consumed IS NOT TRUE)
		OR EXISTS (SELECT FROM welcome_messages WHERE recipient_did = $2 AND coalesce(catbird_device, '') = $3 AND catbird_past),
	EXISTS (SELECT FROM catbird_blocks WHERE account = $1),
	EXISTS (SELECT FROM catbird_backups WHERE account = $1),
	EXISTS (SELECT FROM catbird_links WHERE creator = $1) OR EXISTS (SELECT FROM catbird_join_requests WHERE account = $1),
	(SELECT public_key FROM catbird_push_key), coalesce(s.endpoint, ''), s.p256dh, s.auth, s.server_key, coalesce(s.url, ''),
	(SELECT ended_push FROM catbird_devices WHERE did = $2 AND id = $3)
FROM (SELECT) one LEFT JOIN catbird_push_subscriptions s ON s.account = $1 AND s.did = $2 AND s.device = $3`

// DeviceSummary returns what a device has to look at.
func (s *Store) DeviceSummary(ctx context.Context, did, device string) (persistence.DeviceSummary, error) {
	found, err := readShared(ctx, s, "read a device's summary", func(r pgx.CollectableRow) (d persistence.DeviceSummary, err error) {
		err = r.Scan(&d.HistoryRequests, &d.Welcomes, &d.Blocks, &d.Backups, &d.Links,
			&d.PushKey, &d.Push.Endpoint, &d.Push.P256DH, &d.Push.Auth, &d.Push.ServerKey, &d.Push.URL, &d.EndedPush)
		return d, err
	}, deviceSummarySQL, conversation.Account(did), did, device)
	if err != nil {
		return persistence.DeviceSummary{}, err
	}
	return found[0], nil
}

// currentNotificationsSQL returns the positions, from 1, of the notifications that are not outdated.
var currentNotificationsSQL = fill(`
SELECT u.n FROM unnest($2::text[], $3::bigint[]) WITH ORDINALITY u (convo, seq, n)
CROSS JOIN LATERAL (SELECT FROM members m JOIN conversations c ON c.id = u.convo
	WHERE m.convo_id = u.convo AND m.member_did = $1 AND m.left_at IS NULL AND {visible} AND NOT {muted}
		AND ({invited} OR u.seq >= coalesce(m.catbird_joined_seq, 0) AND {unread} > 0
			AND (SELECT true FROM messages g WHERE g.convo_id = u.convo AND g.catbird_v IS NOT NULL AND g.seq = u.seq AND {not_expired} LIMIT 1))
	OFFSET 0) found`,
	"visible", memberVisible("$1"), "muted", memberMuted, "invited", memberInvited, "unread", shownUnread,
	"not_expired", strings.ReplaceAll(notExpired, "m.", "g."))

// Outdated reports which notifications a device should close.
func (s *Store) Outdated(ctx context.Context, caller string, shown []persistence.Shown) ([]bool, error) {
	convos, seqs := make([]string, len(shown)), make([]int64, len(shown))
	for i, n := range shown {
		convos[i], seqs[i] = n.Convo, n.Seq
	}
	current, err := readShared(ctx, s, "check notifications", pgx.RowTo[int], currentNotificationsSQL, caller, convos, seqs)
	if err != nil {
		return nil, err
	}
	outdated := slices.Repeat([]bool{true}, len(shown))
	for _, position := range current {
		outdated[position-1] = false
	}
	return outdated, nil
}
