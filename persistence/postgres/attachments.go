package postgres

import (
	"github.com/jackc/pgx/v5"

	"catbird/conversation"
)

// attachSQL gives uploads to a message that this transaction has stored, and refuses the message unless
// it can have all of them. The update waits for a concurrent deletion or cleanup of an upload, and then
// checks the upload again.
const attachSQL = `
WITH message AS MATERIALIZED (
	SELECT FROM conversations c WHERE c.id = @convo AND ` + convoWritten + `
), uploads AS (
	UPDATE catbird_uploads u SET attached = true,
		expires_at = CASE WHEN u.attached THEN greatest(u.expires_at, @expires_at) ELSE @expires_at END
	WHERE EXISTS (SELECT FROM message) AND u.account = @account AND u.id = ANY(@ids::text[]) AND u.convo_id = @convo
		AND u.confirmed AND NOT u.deleted AND u.expires_at > now()
	RETURNING u.id
), attached AS (
	INSERT INTO catbird_attachments (convo_id, seq, upload_id, account, expires_at)
	SELECT @convo, @seq, id, @account, @expires_at FROM uploads
)
SELECT catbird_refuse('upload', '') FROM message WHERE (SELECT count(*) FROM uploads) < cardinality(@ids::text[])`

// pruneAttachmentsSQL bounds the rows of an upload that is sent again and again.
const pruneAttachmentsSQL = `
DELETE FROM catbird_attachments WHERE convo_id = @convo AND account = @account AND upload_id = ANY(@ids::text[]) AND expires_at <= now()`

// detachSQL ends the attachments of deleted messages. A trigger makes uploads expire that have no other.
const detachSQL = `
DELETE FROM catbird_attachments WHERE ctid = ANY(ARRAY(SELECT a.ctid FROM unnest(@convos::text[], @seqs::bigint[]) u (convo, seq)
	CROSS JOIN LATERAL (SELECT ctid FROM catbird_attachments WHERE convo_id = u.convo AND seq = u.seq OFFSET 0) a))`

func queueAttachments(b *pgx.Batch, wb *conversation.WriteBatch) {
	row := wb.RowWithAttachments()
	if row == nil {
		return
	}
	args := pgx.NamedArgs{
		"convo": wb.Convo, "seq": row.Seq, "account": conversation.Account(row.Sender), "ids": row.Attachments, "expires_at": row.AttachmentsExpire(),
	}
	b.Queue(attachSQL, args)
	b.Queue(pruneAttachmentsSQL, args)
}
