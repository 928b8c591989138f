package sqlstore

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// ReportTag returns the report tag of a message or of its tombstone.
func (s *Store) ReportTag(ctx context.Context, convo, messageID string) ([]byte, error) {
	row, err := s.one[struct{ Tag, Ciphertext []byte }](ctx, "read a report tag", Read,
		`SELECT catbird_report_tag, ciphertext FROM messages WHERE id = @id AND convo_id = @convo`, Args{"id": messageID, "convo": convo})
	if tag, _ := conversation.ReportTag(row.Ciphertext); tag != nil {
		return tag, nil
	}
	return row.Tag, err
}

const (
	countOpenReports = `
		SELECT count(*), coalesce(sum(octet_length(content) + coalesce(octet_length(versions), 0)), 0),
			EXISTS (SELECT 1 FROM catbird_reports WHERE account = @account AND id = @id)
		FROM catbird_reports WHERE account = @account AND closed_at IS NULL`

	insertReport = `
		INSERT INTO catbird_reports (account, id, sender, convo_id, seq, sent_at, created_at, deliver_at, reason, content, unproven, versions)
		VALUES (@account, @id, @sender, @convo, @seq, @sent, now(), now(), @reason, @content, @unproven, @versions)`

	// keepReportedUploads waits for a concurrent deletion or cleanup of an upload, and then checks it again.
	keepReportedUploads = `
		UPDATE catbird_uploads SET key = NULL, expires_at = @forever
		WHERE id = ANY(@uploads) AND attached AND ` + uploadLive

	insertReportFiles = `
		INSERT INTO catbird_report_files (account, upload_id, report_id, expires_at) SELECT account, id, @id, @forever
		FROM catbird_uploads WHERE id = ANY(@uploads) AND attached AND NOT deleted AND (expires_at = @forever) IS TRUE`
)

// AddReport stores a report if the reporter's limits allow it.
func (s *Store) AddReport(ctx context.Context, r persistence.Report) error {
	if r.Content == nil {
		r.Content = []byte{}
	}
	args := Args{
		"account": r.Reporter, "id": r.ID, "sender": r.Sender, "convo": r.Convo, "seq": r.Seq, "sent": r.SentAt, "reason": r.Reason,
		"content": r.Content, "unproven": r.Unproven, "versions": r.Versions, "uploads": r.Uploads, "forever": conversation.KeptForever,
	}
	var open persistence.OpenReports
	read := newBatch(args).lock("reports of "+r.Reporter).one(&open, countOpenReports)
	return s.db.Transact(ctx, "add a report", Change, read, func() (*Batch, error) {
		if err := open.Check(r); err != nil || open.Repeated {
			return nil, err
		}
		return newBatch(args).takeRoom(len(r.Content)+len(r.Versions)).exec(insertReport, keepReportedUploads, insertReportFiles), nil
	})
}

// FindKeptUpload returns an upload that an open report keeps.
func (s *Store) FindKeptUpload(ctx context.Context, report, id string) (persistence.Upload, error) {
	return s.find[persistence.Upload](ctx, "find a reported upload", conversation.ErrUploadNotFound, `
		SELECT u.id, u.size, u.confirmed FROM catbird_uploads u JOIN catbird_report_files f ON f.account = u.account AND f.upload_id = u.id
		WHERE u.id = @id AND f.report_id = @report AND NOT u.deleted AND u.expires_at > now()`,
		Args{"report": report, "id": id})
}

// ListReports returns reports, oldest first.
func (s *Store) ListReports(ctx context.Context, q persistence.ReportsQuery) ([]persistence.Report, error) {
	const (
		columns = `SELECT id, account, sender, convo_id, seq, sent_at, reason, created_at, closed_at, note, `
		page    = columns + `NULL, unproven, NULL FROM catbird_reports WHERE (created_at, id) > (@after_time, @after_id)`
	)
	sql := page + ` AND closed_at IS NULL ORDER BY created_at, id LIMIT @limit` // open reports have their own index
	if q.ID != "" {
		sql = columns + `content, unproven, versions FROM catbird_reports WHERE id = @id`
	} else if q.Closed {
		sql = page + ` ORDER BY created_at, id LIMIT @limit`
	}
	return s.all[persistence.Report](ctx, "list reports", Read, sql, Args{"id": q.ID, "after_time": q.AfterTime, "after_id": q.AfterID, "limit": q.Limit})
}

// CloseReport closes an open report. A trigger releases its files.
func (s *Store) CloseReport(ctx context.Context, id, note string) error {
	return s.exec(ctx, "close a report", Idempotent,
		`UPDATE catbird_reports SET closed_at = now(), note = @note WHERE id = @id AND closed_at IS NULL`, Args{"id": id, "note": note})
}

// TakeUndeliveredReport returns the ID of a report for the webhook, or "".
func (s *Store) TakeUndeliveredReport(ctx context.Context, retry time.Duration) (string, error) {
	return s.one[string](ctx, "take an undelivered report", Idempotent, `
		UPDATE catbird_reports SET deliver_at = now() + @retry
		WHERE id = (SELECT id FROM catbird_reports WHERE deliver_at <= now() ORDER BY deliver_at LIMIT 1 FOR UPDATE SKIP LOCKED)
		RETURNING id`,
		Args{"retry": retry})
}

// MarkReportDelivered records that the webhook has received a report.
func (s *Store) MarkReportDelivered(ctx context.Context, id string) error {
	return s.exec(ctx, "mark a report as delivered", Idempotent, `UPDATE catbird_reports SET deliver_at = NULL WHERE id = @id`, Args{"id": id})
}

// DeleteReports deletes reports that were closed long ago. The condition on created_at lets it use an index.
func (s *Store) DeleteReports(ctx context.Context, age time.Duration, limit int) (int, error) {
	n, err := s.count(ctx, "delete old reports", Idempotent, `
		DELETE FROM catbird_reports WHERE id = ANY(ARRAY(
			SELECT id FROM catbird_reports WHERE created_at <= now() - @age AND closed_at <= now() - @age
			ORDER BY created_at LIMIT @limit FOR UPDATE SKIP LOCKED))`,
		Args{"age": age, "limit": limit})
	return int(n), err
}
