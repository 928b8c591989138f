package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// sentRows are the rows of a [persistence.SentRange]. Catbird's rows and legacy rows are in separate indexes.
	sentRows = `(
	SELECT * FROM messages WHERE convo_id = @convo AND catbird_v IS NOT NULL AND seq >= @from AND seq < @to AND sender_did = @sender
	UNION ALL
	SELECT * FROM messages WHERE convo_id = @convo AND catbird_v IS NULL AND coalesce(seq, 0) >= @from AND coalesce(seq, 0) < @to AND sender_did = @sender
)`

	sentMessagesSQL = `
SELECT ` + erasableColumns + `
FROM ` + sentRows + ` m WHERE m.message_type = 'app' AND m.expires_at IS DISTINCT FROM ` + tombstoneExpiry

	anonymizeTombstonesSQL = `
UPDATE messages SET sender_did = '', catbird_report_tag = NULL
WHERE id = ANY(ARRAY(SELECT m.id FROM ` + sentRows + ` m WHERE m.expires_at = ` + tombstoneExpiry + `))`
)

func sentRangeArgs(r persistence.SentRange) pgx.NamedArgs {
	return pgx.NamedArgs{"convo": r.Convo, "sender": r.Sender, "from": r.From, "to": r.To, "prefix": persistence.PrefixSize}
}

// EraseMessages turns a member's messages into tombstones, and then removes their sender.
func (s *Store) EraseMessages(ctx context.Context, r persistence.SentRange) error {
	st, err := s.requirePrepared()
	if err != nil {
		return err
	}
	err = s.transaction(ctx, "erase messages", func(ctx context.Context, conn *pgx.Conn) error {
		e := &erasure{conn: conn, convos: []string{r.Convo}, legacy: st.legacy}
		if err := e.begin(ctx, func(b *pgx.Batch) { b.Queue(sentMessagesSQL, sentRangeArgs(r)).Query(collectInto(&e.rows)) }); err != nil {
			return &uncommittedError{reads, err}
		}
		if e.rows = persistence.WithoutProposals(e.rows); len(e.rows) == 0 {
			return nil
		}
		return e.commit(ctx)
	})
	if err != nil {
		return err
	}
	return s.pipeline(ctx, s.main, "anonymize tombstones", changes, func(b *pgx.Batch) {
		b.Queue(lockSQL, []string{r.Convo})
		b.Queue(anonymizeTombstonesSQL, sentRangeArgs(r))
	})
}

// forgetMemberSQL are the statements of ForgetMember. An empty catbird_added_by is not NULL, which would
// imply the device "".
var forgetMemberSQL = []string{
	`DELETE FROM members WHERE convo_id = @convo AND member_did = @did AND left_at IS NOT NULL`,
	`DELETE FROM catbird_periods WHERE convo_id = @convo AND member_did = @did`,
	`DELETE FROM welcome_messages WHERE convo_id = @convo AND recipient_did = @did`,
	`UPDATE members m SET catbird_added_by = '' WHERE m.convo_id = @convo AND m.catbird_added_by = @did AND NOT EXISTS (
		SELECT FROM catbird_blocks b WHERE b.account = split_part(m.member_did, '#', 1) AND b.blocked = @account)`,
	`UPDATE conversations SET creator_did = '' WHERE id = @convo AND creator_did = @did
		AND NOT EXISTS (SELECT FROM members WHERE convo_id = @convo AND left_at IS NULL)`,
}

// ForgetMember deletes what a conversation has about a former member, apart from the log.
func (s *Store) ForgetMember(ctx context.Context, convo, did string) error {
	return s.pipeline(ctx, s.main, "forget a member", changes, func(b *pgx.Batch) {
		b.Queue(lockSQL, []string{convo})
		for _, sql := range forgetMemberSQL {
			b.Queue(sql, pgx.NamedArgs{"convo": convo, "did": did, "account": conversation.Account(did)})
		}
	})
}

// eraseAccountSQL are the statements of EraseAccountRows. Those without a limit affect rows whose number
// is limited for each account.
var eraseAccountSQL = []string{
	`UPDATE catbird_uploads SET deleted = true, expires_at = created_at, key = NULL WHERE account = @account AND id = ANY(ARRAY(
		SELECT id FROM catbird_uploads u WHERE account = @account AND NOT deleted
			AND NOT EXISTS (SELECT FROM catbird_report_files f WHERE f.account = u.account AND f.upload_id = u.id) LIMIT @limit))`,
	`DELETE FROM {key_packages} WHERE id = ANY(ARRAY(SELECT id FROM {key_packages} WHERE {key_package_account} = @account LIMIT @limit))`,
	`DELETE FROM catbird_used_key_packages WHERE (did, hash) IN (SELECT did, hash FROM catbird_used_key_packages WHERE did = ANY(ARRAY(
		SELECT @account::text UNION SELECT did FROM catbird_removed_devices WHERE account = @account
		UNION SELECT did FROM catbird_devices WHERE account = @account)) LIMIT @limit)`,
	`DELETE FROM catbird_key_package_uses WHERE id = ANY(ARRAY(SELECT id FROM catbird_key_package_uses
		WHERE split_part(caller, '#', 1) = @account OR split_part(owner, '#', 1) = @account LIMIT @limit))`,
	`DELETE FROM catbird_blocks WHERE account = @account`,
	`DELETE FROM catbird_signing_keys WHERE account = @account`,
	`DELETE FROM catbird_usage WHERE account = @account`,
	`DELETE FROM catbird_invitations WHERE (invitee, convo_id, member_did, joined_seq) IN (
		SELECT i.invitee, i.convo_id, i.member_did, i.joined_seq FROM catbird_invitations i WHERE i.invitee = @account OR i.inviter = @account
			AND NOT EXISTS (SELECT FROM catbird_blocks b WHERE b.account = i.invitee AND b.blocked = @account) LIMIT @limit)`,
	`DELETE FROM catbird_backups WHERE account = @account`,
	`DELETE FROM catbird_links WHERE creator = @account`,
	`DELETE FROM catbird_link_admins WHERE account = @account`,
	eraseJoinRequestsSQL,
	`DELETE FROM catbird_admissions WHERE account = @account`,
	`UPDATE catbird_admissions SET invited_by = NULL WHERE account = ANY(ARRAY(SELECT account FROM catbird_admissions WHERE invited_by = @account LIMIT @limit))`,
	`DELETE FROM catbird_history_requests WHERE account = @account`,
	`UPDATE catbird_reports SET account = '' WHERE account = @account AND id IN (SELECT id FROM catbird_reports WHERE account = @account LIMIT @limit)`,
	`DELETE FROM catbird_reports WHERE id IN (SELECT id FROM catbird_reports WHERE closed_at IS NOT NULL AND split_part(sender, '#', 1) = @account LIMIT @limit)`,
	`DELETE FROM catbird_requests WHERE id = ANY(ARRAY(SELECT id FROM catbird_requests WHERE split_part(caller, '#', 1) = @account LIMIT @limit))`,
	`UPDATE catbird_devices SET registered_at = NULL, last_seen_at = NULL, name = NULL, ended_push = NULL WHERE account = @account AND removed AND last_seen_at IS NOT NULL`,
}

// EraseAccountRows deletes a batch of each kind of an account's rows, each in its own transaction.
func (s *Store) EraseAccountRows(ctx context.Context, account string, limit int) (more bool, err error) {
	st, err := s.requirePrepared()
	if err != nil {
		return false, err
	}
	for _, sql := range eraseAccountSQL {
		err := s.pipeline(ctx, s.main, "erase an account", changes, func(b *pgx.Batch) {
			b.Queue(st.withKeyPackages(sql), pgx.NamedArgs{"account": account, "limit": limit}).Exec(func(tag pgconn.CommandTag) error {
				more = more || tag.RowsAffected() >= int64(limit)
				return nil
			})
		})
		if err != nil {
			return false, err
		}
	}
	return more, nil
}

// withKeyPackages completes a statement with the table of key packages, and the expression of its index by account.
func (st *statements) withKeyPackages(sql string) string {
	return fill(sql, "key_packages", st.keyPackages, "key_package_account", accountOf("did"))
}
