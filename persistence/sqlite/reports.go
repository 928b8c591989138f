package sqlite

import (
	"context"
	"database/sql"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	selectReportTag = `SELECT catbird_report_tag, ciphertext FROM messages WHERE id = @id AND convo_id = @convo`

	selectOpenReports = `SELECT count(*), coalesce(sum(length(content) + coalesce(length(versions), 0)), 0), EXISTS (SELECT 1 FROM catbird_reports WHERE account = @account AND id = @id)
		FROM catbird_reports WHERE account = @account AND closed_at IS NULL`

	insertReport = `INSERT INTO catbird_reports (account, id, sender, convo_id, seq, sent_at, created_at, deliver_at, reason, content, unproven, versions)
		VALUES (@account, @id, @sender, @convo, @seq, @sent, @now, @now, @reason, @content, @unproven, nullif(@versions, x''))`

	insertReportFiles = `INSERT INTO catbird_report_files (account, upload_id, report_id, expires_at)
		SELECT account, id, @id, @now + @retention FROM catbird_uploads
		WHERE id IN (SELECT value FROM json_each(@uploads)) AND attached AND NOT deleted AND expires_at > @now`

	keepUploads = `UPDATE catbird_uploads SET key = NULL, expires_at = max(expires_at, @now + @retention)
		WHERE id IN (SELECT upload_id FROM catbird_report_files WHERE report_id = @id)`

	findKeptUpload = `SELECT u.id, u.size, u.confirmed FROM catbird_uploads u JOIN catbird_report_files f ON f.account = u.account AND f.upload_id = u.id
		WHERE u.id = @id AND f.report_id = @report AND NOT u.deleted AND u.expires_at > @now`

	findReport = `SELECT id, account, sender, convo_id, seq, sent_at, reason, created_at, closed_at, note, content, unproven, versions FROM catbird_reports WHERE id = @id`

	// Open reports have their own index.
	listReports     = reportsAfter + ` ORDER BY created_at, id LIMIT @limit`
	listOpenReports = reportsAfter + ` AND closed_at IS NULL ORDER BY created_at, id LIMIT @limit`
	reportsAfter    = `SELECT id, account, sender, convo_id, seq, sent_at, reason, created_at, closed_at, note, NULL, unproven, NULL FROM catbird_reports
		WHERE (created_at, id) > (@after_time, @after_id)`

	closeReport = `UPDATE catbird_reports SET closed_at = @now, note = @note WHERE id = @id AND closed_at IS NULL`

	takeUndeliveredReport = `UPDATE catbird_reports SET deliver_at = @now + @retry
		WHERE id = (SELECT id FROM catbird_reports WHERE deliver_at <= @now ORDER BY deliver_at LIMIT 1) RETURNING id`

	markReportDelivered = `UPDATE catbird_reports SET deliver_at = NULL WHERE id = @id`

	deleteReports = `DELETE FROM catbird_reports WHERE id IN (
		SELECT id FROM catbird_reports WHERE created_at <= @now - @age ORDER BY created_at LIMIT @limit)`
)

// ReportTag returns the report tag of a message or of its tombstone.
func (s *Store) ReportTag(ctx context.Context, convo, messageID string) (tag []byte, err error) {
	var ciphertext []byte
	err = s.query(ctx, "read a report tag", func(c *conn) error {
		_, err := c.row(selectReportTag, sql.Named("id", messageID), sql.Named("convo", convo)).found(&tag, &ciphertext)
		return err
	})
	if len(ciphertext) > 0 {
		tag, _ = conversation.ReportTag(ciphertext)
	}
	return tag, err
}

// AddReport stores a report if the reporter's limits allow it.
func (s *Store) AddReport(ctx context.Context, r persistence.Report) error {
	account, id := sql.Named("account", r.Reporter), sql.Named("id", r.ID)
	return s.write(ctx, "add a report", func(c *conn) error {
		var open persistence.OpenReports
		if err := c.row(selectOpenReports, account, id).scan(&open.Count, &open.Bytes, &open.Repeated); err != nil {
			return err
		}
		if err := open.Check(r); err != nil || open.Repeated {
			return err
		}
		if err := c.takeRoom(len(r.Content) + len(r.Versions)); err != nil {
			return err
		}
		_, err := execAll(c, []string{insertReport, insertReportFiles, keepUploads}, account, id, sql.Named("sender", r.Sender), sql.Named("convo", r.Convo), sql.Named("seq", r.Seq),
			sql.Named("sent", micros(r.SentAt)), namedNow(), sql.Named("reason", r.Reason), sql.Named("content", blob(r.Content)),
			sql.Named("unproven", r.Unproven), sql.Named("versions", blob(r.Versions)),
			sql.Named("uploads", jsonList(r.Uploads)), sql.Named("retention", conversation.ReportRetention.Microseconds()))
		return err
	})
}

// FindKeptUpload returns an upload that an open report keeps.
func (s *Store) FindKeptUpload(ctx context.Context, report, id string) (u persistence.Upload, err error) {
	err = s.query(ctx, "find a reported upload", func(c *conn) error {
		found, err := c.row(findKeptUpload, sql.Named("report", report), sql.Named("id", id), namedNow()).found(uploadFields(&u)...)
		if err == nil && !found {
			return conversation.ErrUploadNotFound
		}
		return err
	})
	return u, err
}

// ListReports returns reports, oldest first.
func (s *Store) ListReports(ctx context.Context, q persistence.ReportsQuery) ([]persistence.Report, error) {
	text := listOpenReports
	if q.ID != "" {
		text = findReport
	} else if q.Closed {
		text = listReports
	}
	return queryAll(ctx, s, "list reports", func(r *persistence.Report) []any {
		return []any{
			&r.ID, &r.Reporter, &r.Sender, &r.Convo, &r.Seq, (*storedTime)(&r.SentAt), &r.Reason,
			(*storedTime)(&r.CreatedAt),
			optionalTime{&r.ClosedAt},
			&r.Note, &r.Content, &r.Unproven, &r.Versions,
		}
	}, text, sql.Named("id", q.ID), sql.Named("after_time", micros(q.AfterTime)),
		sql.Named("after_id", q.AfterID), sql.Named("limit", q.Limit))
}

// CloseReport closes an open report.
func (s *Store) CloseReport(ctx context.Context, id, note string) error {
	_, err := s.moderate(ctx, "close a report", closeReport, sql.Named("id", id), sql.Named("note", note), namedNow())
	return err
}

// TakeUndeliveredReport returns the ID of a report for the webhook, or "".
func (s *Store) TakeUndeliveredReport(ctx context.Context, retry time.Duration) (id string, err error) {
	err = s.write(ctx, "take an undelivered report", func(c *conn) error {
		_, err := c.row(takeUndeliveredReport, namedNow(), sql.Named("retry", retry.Microseconds())).found(&id)
		return err
	})
	return id, err
}

// MarkReportDelivered records that the webhook has received a report.
func (s *Store) MarkReportDelivered(ctx context.Context, id string) error {
	_, err := s.moderate(ctx, "mark a report as delivered", markReportDelivered, sql.Named("id", id))
	return err
}

// DeleteReports deletes old reports.
func (s *Store) DeleteReports(ctx context.Context, age time.Duration, limit int) (int, error) {
	n, err := s.moderate(ctx, "delete old reports", deleteReports, namedNow(), sql.Named("age", age.Microseconds()), sql.Named("limit", limit))
	return int(n), err
}

// moderate runs a statement about reports or bans, and returns the number of changed rows.
func (s *Store) moderate(ctx context.Context, operation, statement string, args ...any) (n int64, err error) {
	err = s.write(ctx, operation, func(c *conn) error {
		n, err = c.exec(statement, args...)
		return err
	})
	return n, err
}
