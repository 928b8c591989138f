package postgres

import (
	"cmp"
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	reportTagSQL = `SELECT catbird_report_tag, ciphertext FROM messages WHERE id = @id AND convo_id = @convo`

	// lockReportsSQL serializes an account's new reports, so that their limits hold.
	lockReportsSQL = `SELECT pg_advisory_xact_lock(hashtextextended('catbird reports of ' || @account, 0))`

	openReportsSQL = `
SELECT count(*), coalesce(sum(octet_length(content) + coalesce(octet_length(versions), 0)), 0)::bigint, EXISTS (SELECT FROM catbird_reports WHERE account = @account AND id = @id)
FROM catbird_reports WHERE account = @account AND closed_at IS NULL`

	insertReportSQL = `
INSERT INTO catbird_reports (account, id, sender, convo_id, seq, sent_at, created_at, deliver_at, reason, content, unproven, versions)
VALUES (@account, @id, @sender, @convo, @seq, @sent, now(), now(), @reason, @content, @unproven, @versions)`

	// keepUploadsSQL waits for a concurrent deletion or cleanup of an upload, and then checks it again.
	keepUploadsSQL = `
WITH kept AS (
	UPDATE catbird_uploads SET key = NULL, expires_at = greatest(expires_at, now() + @retention::interval)
	WHERE id = ANY(@uploads::text[]) AND attached AND NOT deleted AND expires_at > now() RETURNING account, id
)
INSERT INTO catbird_report_files (account, upload_id, report_id, expires_at) SELECT account, id, @id, now() + @retention::interval FROM kept`

	findKeptUploadSQL = `
SELECT u.id, u.size, u.confirmed FROM catbird_uploads u JOIN catbird_report_files f ON f.account = u.account AND f.upload_id = u.id
WHERE u.id = @id AND f.report_id = @report AND NOT u.deleted AND u.expires_at > now()`

	findReportSQL = `
SELECT id, account, sender, convo_id, seq, sent_at, reason, created_at, closed_at, note, content, unproven, versions FROM catbird_reports WHERE id = @id`

	// Open reports have their own index.
	listReportsSQL     = reportsAfterSQL + ` ORDER BY created_at, id LIMIT @limit`
	listOpenReportsSQL = reportsAfterSQL + ` AND closed_at IS NULL ORDER BY created_at, id LIMIT @limit`
	reportsAfterSQL    = `
SELECT id, account, sender, convo_id, seq, sent_at, reason, created_at, closed_at, note, NULL::bytea, unproven, NULL::bytea FROM catbird_reports
WHERE (created_at, id) > (@after_time::timestamptz, @after_id::text)`

	closeReportSQL = `UPDATE catbird_reports SET closed_at = now(), note = @note WHERE id = @id AND closed_at IS NULL`

	takeUndeliveredReportSQL = `
UPDATE catbird_reports SET deliver_at = now() + @retry::interval
WHERE id = (SELECT id FROM catbird_reports WHERE deliver_at <= now() ORDER BY deliver_at LIMIT 1 FOR UPDATE SKIP LOCKED)
RETURNING id`

	markReportDeliveredSQL = `UPDATE catbird_reports SET deliver_at = NULL WHERE id = @id`

	deleteReportsSQL = `
DELETE FROM catbird_reports WHERE id = ANY(ARRAY(
	SELECT id FROM catbird_reports WHERE created_at <= now() - @age::interval ORDER BY created_at LIMIT @limit FOR UPDATE SKIP LOCKED))
RETURNING id`
)

// ReportTag returns the report tag of a message or of its tombstone.
func (s *Store) ReportTag(ctx context.Context, convo, messageID string) ([]byte, error) {
	rows, err := selectAll[struct{ Tag, Ciphertext []byte }](ctx, s, "read a report tag", reads, reportTagSQL, pgx.NamedArgs{"id": messageID, "convo": convo})
	if len(rows) == 0 {
		return nil, err
	}
	if tag, _ := conversation.ReportTag(rows[0].Ciphertext); tag != nil {
		return tag, nil
	}
	return rows[0].Tag, nil
}

// AddReport stores a report if the reporter's limits allow it.
func (s *Store) AddReport(ctx context.Context, r persistence.Report) error {
	args := pgx.NamedArgs{
		"account": r.Reporter, "id": r.ID, "sender": r.Sender, "convo": r.Convo, "seq": r.Seq, "sent": r.SentAt, "reason": r.Reason, "content": r.Content,
		"unproven": r.Unproven, "versions": r.Versions, "uploads": r.Uploads, "retention": conversation.ReportRetention,
	}
	var refusal error
	err := s.transaction(ctx, "add a report", func(ctx context.Context, conn *pgx.Conn) error {
		var open []persistence.OpenReports
		err := send(ctx, conn, func(b *pgx.Batch) {
			queueBegin(ctx, b, 0)
			b.Queue(lockReportsSQL, args)
			b.Queue(openReportsSQL, args).Query(collectInto(&open))
		})
		if err != nil {
			return &uncommittedError{reads, err}
		}
		refusal = open[0].Check(r)
		return send(ctx, conn, func(b *pgx.Batch) {
			if refusal == nil && !open[0].Repeated {
				b.Queue(insertReportSQL, args)
				b.Queue(keepUploadsSQL, args)
			}
			b.Queue("COMMIT")
		})
	})
	if err != nil {
		return err
	}
	return refusal
}

// FindKeptUpload returns an upload that an open report keeps.
func (s *Store) FindKeptUpload(ctx context.Context, report, id string) (persistence.Upload, error) {
	found, err := selectAll[persistence.Upload](ctx, s, "find a reported upload", reads, findKeptUploadSQL, pgx.NamedArgs{"report": report, "id": id})
	if len(found) == 0 {
		return persistence.Upload{}, cmp.Or[error](err, conversation.ErrUploadNotFound)
	}
	return found[0], nil
}

// ListReports returns reports, oldest first.
func (s *Store) ListReports(ctx context.Context, q persistence.ReportsQuery) ([]persistence.Report, error) {
	text := listOpenReportsSQL
	if q.ID != "" {
		text = findReportSQL
	} else if q.Closed {
		text = listReportsSQL
	}
	reports, err := selectAll[persistence.Report](ctx, s, "list reports", reads, text,
		pgx.NamedArgs{"id": q.ID, "after_time": q.AfterTime, "after_id": q.AfterID, "limit": q.Limit})
	for i := range reports {
		r := &reports[i]
		r.SentAt, r.CreatedAt = r.SentAt.UTC(), r.CreatedAt.UTC()
		if r.ClosedAt != nil {
			r.ClosedAt = new(r.ClosedAt.UTC())
		}
	}
	return reports, err
}

// CloseReport closes an open report.
func (s *Store) CloseReport(ctx context.Context, id, note string) error {
	return s.moderate(ctx, "close a report", closeReportSQL, pgx.NamedArgs{"id": id, "note": note})
}

// TakeUndeliveredReport returns the ID of a report for the webhook, or "".
func (s *Store) TakeUndeliveredReport(ctx context.Context, retry time.Duration) (string, error) {
	rows, err := selectAll[struct{ ID string }](ctx, s, "take an undelivered report", reads, takeUndeliveredReportSQL, pgx.NamedArgs{"retry": retry})
	if len(rows) == 0 {
		return "", err
	}
	return rows[0].ID, nil
}

// MarkReportDelivered records that the webhook has received a report.
func (s *Store) MarkReportDelivered(ctx context.Context, id string) error {
	return s.moderate(ctx, "mark a report as delivered", markReportDeliveredSQL, pgx.NamedArgs{"id": id})
}

// DeleteReports deletes old reports.
func (s *Store) DeleteReports(ctx context.Context, age time.Duration, limit int) (int, error) {
	rows, err := selectAll[struct{ ID string }](ctx, s, "delete old reports", reads, deleteReportsSQL, pgx.NamedArgs{"age": age, "limit": limit})
	return len(rows), err
}

// moderate runs an idempotent statement about reports or bans.
func (s *Store) moderate(ctx context.Context, operation, sql string, args pgx.NamedArgs) error {
	_, err := selectAll[struct{}](ctx, s, operation, reads, sql, args)
	return err
}
