package sqlite

import (
	"context"
	"database/sql"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// inSentRange selects the rows of a [persistence.SentRange].
	inSentRange = `convo_id = @convo AND seq >= @from AND seq < @to AND sender_did = @sender`

	sentMessages = `SELECT ` + erasableColumns + `, substr(ciphertext, 1, @prefix) FROM messages
		WHERE ` + inSentRange + ` AND message_type = 'app' AND expires_at IS NOT 0`
	anonymizeTombstones = `UPDATE messages SET sender_did = '', catbird_report_tag = NULL WHERE ` + inSentRange + ` AND +expires_at = 0`
)

func sentRangeArgs(r persistence.SentRange, more ...any) []any {
	return append(more, sql.Named("convo", r.Convo), sql.Named("sender", r.Sender), sql.Named("from", r.From), sql.Named("to", r.To))
}

// EraseMessages turns a member's messages into tombstones without a sender.
func (s *Store) EraseMessages(ctx context.Context, r persistence.SentRange) error {
	return s.write(ctx, "erase messages", func(c *conn) error {
		rows, err := selectAll(c, erasableFields, sentMessages, sentRangeArgs(r, sql.Named("prefix", persistence.PrefixSize))...)
		if rows = persistence.WithoutProposals(rows); err == nil && len(rows) > 0 {
			err = erase(c, r.Convo, rows)
		}
		if err == nil {
			_, err = c.exec(anonymizeTombstones, sentRangeArgs(r)...)
		}
		return err
	})
}

var forgetMember = []string{
	`DELETE FROM members WHERE convo_id = @convo AND member_did = @did AND left_at IS NOT NULL`,
	`DELETE FROM catbird_periods WHERE convo_id = @convo AND member_did = @did`,
	`DELETE FROM welcome_messages WHERE convo_id = @convo AND recipient_did = @did`,
	`UPDATE members SET catbird_added_by = '' WHERE convo_id = @convo AND catbird_added_by = @did AND NOT EXISTS (
		SELECT 1 FROM catbird_blocks b WHERE b.account = members.user_did AND b.blocked = @account)`,
	`UPDATE conversations SET creator_did = '' WHERE id = @convo AND creator_did = @did
		AND NOT EXISTS (SELECT 1 FROM members WHERE convo_id = @convo AND left_at IS NULL)`,
}

// ForgetMember deletes what a conversation has about a former member, apart from the log.
func (s *Store) ForgetMember(ctx context.Context, convo, did string) error {
	return s.write(ctx, "forget member", func(c *conn) error {
		_, err := execAll(c, forgetMember, sql.Named("convo", convo), sql.Named("did", did), sql.Named("account", conversation.Account(did)))
		return err
	})
}

// ofAccount returns a condition that is true if a column is @account, with or without a fragment.
func ofAccount(column string) string {
	return `(` + column + ` = @account OR ` + column + ` >= @account || '#' AND ` + column + ` < @account || '$')`
}

// eraseAccount are the statements of EraseAccountRows. Those without a limit affect rows whose number is
// limited for each account. Deleting a used key package stores its hash, so the hashes go afterwards.
var eraseAccount = []string{
	`UPDATE catbird_uploads SET deleted = 1, expires_at = created_at, key = NULL WHERE account = @account AND id IN (
		SELECT id FROM catbird_uploads u WHERE account = @account AND NOT deleted
			AND NOT EXISTS (SELECT 1 FROM catbird_report_files f WHERE f.account = u.account AND f.upload_id = u.id) LIMIT @limit)`,
	`DELETE FROM catbird_key_packages WHERE id IN (SELECT id FROM catbird_key_packages WHERE ` + ofAccount("did") + ` LIMIT @limit)`,
	`DELETE FROM catbird_used_key_packages WHERE (did, hash) IN (SELECT did, hash FROM catbird_used_key_packages WHERE ` + ofAccount("did") + ` LIMIT @limit)`,
	`DELETE FROM catbird_key_package_uses WHERE id IN (
		SELECT id FROM catbird_key_package_uses WHERE ` + ofAccount("caller") + ` OR ` + ofAccount("owner") + ` LIMIT @limit)`,
	`DELETE FROM catbird_blocks WHERE account = @account`,
	`DELETE FROM catbird_signing_keys WHERE account = @account`,
	`DELETE FROM catbird_usage WHERE account = @account`,
	`DELETE FROM catbird_invitations WHERE (invitee, convo_id, member_did, joined_seq) IN (
		SELECT i.invitee, i.convo_id, i.member_did, i.joined_seq FROM catbird_invitations i WHERE i.invitee = @account OR i.inviter = @account
			AND NOT EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = i.invitee AND b.blocked = @account) LIMIT @limit)`,
	`DELETE FROM catbird_backups WHERE account = @account`,
	`DELETE FROM catbird_links WHERE creator = @account`,
	`DELETE FROM catbird_link_admins WHERE account = @account`,
	`UPDATE catbird_links SET erased = erased + 1 WHERE (creator, link_key) IN ` + linksAsked,
	`DELETE FROM catbird_join_requests WHERE account = @account AND (creator, link_key) IN ` + linksAsked,
	`DELETE FROM catbird_admissions WHERE account = @account`,
	`UPDATE catbird_admissions SET invited_by = NULL WHERE account IN (SELECT account FROM catbird_admissions WHERE invited_by = @account LIMIT @limit)`,
	`DELETE FROM catbird_history_requests WHERE account = @account`,
	`UPDATE catbird_reports SET account = '' WHERE account = @account AND id IN (SELECT id FROM catbird_reports WHERE account = @account LIMIT @limit)`,
	`DELETE FROM catbird_reports WHERE id IN (SELECT id FROM catbird_reports WHERE closed_at IS NOT NULL AND ` + ofAccount("sender") + ` LIMIT @limit)`,
	`DELETE FROM catbird_requests WHERE id IN (SELECT id FROM catbird_requests WHERE ` + ofAccount("caller") + ` LIMIT @limit)`,
}

// EraseAccountRows deletes a batch of each kind of an account's rows.
func (s *Store) EraseAccountRows(ctx context.Context, account string, limit int) (more bool, err error) {
	err = s.write(ctx, "erase account", func(c *conn) error {
		most, err := execAll(c, eraseAccount, sql.Named("account", account), sql.Named("limit", limit))
		more = most >= int64(limit)
		return err
	})
	return more, err
}

// execAll runs statements with the same named arguments, and returns the most rows that one has changed.
func execAll(c *conn, statements []string, args ...any) (most int64, err error) {
	for _, text := range statements {
		n, err := c.exec(text, args...)
		if err != nil {
			return 0, err
		}
		most = max(most, n)
	}
	return most, nil
}
