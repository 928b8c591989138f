package sqlite

import (
	"database/sql"

	"catbird/conversation"
)

const (
	countAttachable = `
		SELECT count(*) FROM catbird_uploads WHERE account = @account AND id IN (SELECT value FROM json_each(@ids)) AND convo_id = @convo
			AND confirmed AND NOT deleted AND expires_at > @now`

	attachUploads = `
		UPDATE catbird_uploads SET attached = 1, expires_at = iif(attached, max(expires_at, @expires_at), @expires_at)
		WHERE account = @account AND id IN (SELECT value FROM json_each(@ids))`

	insertAttachments = `
		INSERT INTO catbird_attachments (convo_id, seq, upload_id, account, expires_at)
		SELECT @convo, @seq, value, @account, @expires_at FROM json_each(@ids)`

	// pruneAttachments bounds the rows of an upload that is sent again and again.
	pruneAttachments = `
		DELETE FROM catbird_attachments WHERE account = @account AND upload_id IN (SELECT value FROM json_each(@ids)) AND expires_at <= @now`
)

func attachmentArgs(convo string, row *conversation.Row) []any {
	return []any{
		sql.Named("convo", convo), sql.Named("seq", row.Seq), sql.Named("account", conversation.Account(row.Sender)),
		sql.Named("ids", jsonList(row.Attachments)), sql.Named("expires_at", micros(row.AttachmentsExpire())), namedNow(),
	}
}

// checkAttachments refuses a message unless it can have all its uploads.
func checkAttachments(c *conn, wb *conversation.WriteBatch) error {
	row := wb.RowWithAttachments()
	if row == nil {
		return nil
	}
	var n int
	err := c.row(countAttachable, attachmentArgs(wb.Convo, row)...).scan(&n)
	if err == nil && n < len(row.Attachments) {
		return conversation.ErrUploadNotFound
	}
	return err
}

// attach gives uploads to a message, after checkAttachments.
func attach(c *conn, wb *conversation.WriteBatch) error {
	row := wb.RowWithAttachments()
	if row == nil {
		return nil
	}
	for _, text := range []string{attachUploads, insertAttachments, pruneAttachments} {
		if _, err := c.exec(text, attachmentArgs(wb.Convo, row)...); err != nil {
			return err
		}
	}
	return nil
}

// detach ends the attachments of a deleted message. A trigger makes uploads expire that have no other.
func detach(c *conn, convo string, seq int64) error {
	_, err := c.exec(`DELETE FROM catbird_attachments WHERE convo_id = @convo AND seq = @seq`, sql.Named("convo", convo), sql.Named("seq", seq))
	return err
}
