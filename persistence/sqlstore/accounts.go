package sqlstore

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// AccountOverview describes an account, and its membership in a conversation.
func (s *Store) AccountOverview(ctx context.Context, account, convo string) (o persistence.AccountOverview, err error) {
	var exists bool
	b := newBatch(Args{"account": account, "convo": convo}).
		all(&o.Devices, `
			SELECT d.did, d.id, coalesce(d.name, ''), d.last_seen_at, coalesce((SELECT s.endpoint FROM catbird_push_subscriptions s
				WHERE s.account = @account AND s.did = d.did AND s.device = d.id AND s.server_key = (SELECT public_key FROM catbird_push_key)), ''),
				d.ended_push IS NOT NULL
			FROM catbird_devices d WHERE d.account = @account AND {registered} ORDER BY d.did COLLATE "C", d.id COLLATE "C"`).
		one(&o.Used, `
			SELECT (`+countConvos+`), coalesce((SELECT estimate FROM catbird_usage WHERE account = @account), 0),
				coalesce(sum(size) FILTER (WHERE backup_id = ''), 0), coalesce(sum(size) FILTER (WHERE backup_id <> ''), 0)
			FROM catbird_uploads WHERE account = @account AND `+uploadLive).
		one(&o.Ban, `SELECT account, reason, created_at FROM catbird_bans WHERE account = @account`).
		one(&exists, `SELECT true FROM conversations WHERE id = @convo`).
		one(&o.Membership, `
			SELECT m.member_did, m.left_at, NOT {visible}, CASE WHEN m.catbird_read_count = m.catbird_read THEN m.catbird_read_seq END
			FROM members m WHERE m.convo_id = @convo AND {of_account} ORDER BY m.left_at IS NOT NULL, m.member_did LIMIT 1`)
	if err = s.db.Run(ctx, "describe an account", Read, b); err == nil && convo != "" && !exists {
		err = conversation.NewError(conversation.ConvoNotFound, "there is no such conversation")
	}
	return zeroIfFailed(o, err)
}
