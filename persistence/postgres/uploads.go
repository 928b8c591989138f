package postgres

import (
	"context"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// lockUploadsSQL serializes an account's new uploads, so that its quota holds.
	lockUploadsSQL = `SELECT pg_advisory_xact_lock(hashtextextended('catbird uploads of ' || @account, 0))`

	// lockAllUploadsSQL does the same for the total of all accounts.
	lockAllUploadsSQL = `SELECT pg_advisory_xact_lock(hashtextextended('catbird uploads', 0))`

	uploadBytesSQL = `SELECT coalesce(sum(bytes), 0)::bigint FROM catbird_upload_bytes`

	// releaseUploadsSQL marks an account's expired uploads as deleted, so that none can come back after its share of
	// the quota has gone to another file. It skips locked uploads, which keep counting towards the quota, because a new
	// message may be about to refer to them.
	releaseUploadsSQL = `
UPDATE catbird_uploads SET deleted = true WHERE account = @account AND id = ANY(ARRAY(
	SELECT id FROM catbird_uploads WHERE account = @account AND NOT deleted AND expires_at <= now() FOR UPDATE SKIP LOCKED))`

	renewUploadSQL = `
UPDATE catbird_uploads SET writable_until = greatest(writable_until, now() + @writable::interval)
WHERE account = @account AND convo_id = @convo AND key = @key AND NOT deleted RETURNING id, size, sha256`

	uploadUsageSQL = `
SELECT coalesce(sum(size) FILTER (WHERE NOT deleted), 0)::bigint, coalesce(sum(size) FILTER (WHERE deleted), 0)::bigint, count(*),
	(` + uploadBytesSQL + `)
FROM catbird_uploads WHERE account = @account AND (backup_id = '') = (@backup = '')`

	insertUploadSQL = `
INSERT INTO catbird_uploads (account, id, convo_id, backup_id, key, size, sha256, created_at, writable_until, expires_at)
VALUES (@account, @id, @convo, @backup, nullif(@key, ''), @size, @sha256, now(), now() + @writable::interval, now() + @life::interval)`
)

type earlierUpload struct {
	ID     string
	Size   int64
	SHA256 []byte
}

// CreateUpload records an upload if the account's limits allow it.
func (s *Store) CreateUpload(ctx context.Context, u persistence.NewUpload) (id string, err error) {
	args := pgx.NamedArgs{
		"account": u.Account, "id": u.ID, "convo": u.Convo, "key": u.Key, "size": u.Size, "sha256": u.SHA256,
		"backup": u.Backup, "life": u.Life, "writable": u.Writable,
	}
	var refusal error
	err = s.transaction(ctx, "create an upload", func(ctx context.Context, conn *pgx.Conn) error {
		var earlier []earlierUpload
		var used []persistence.UploadUsage
		err := send(ctx, conn, func(b *pgx.Batch) {
			queueBegin(ctx, b, 0)
			b.Queue(lockUploadsSQL, args)
			b.Queue(releaseUploadsSQL, args)
			b.Queue(renewUploadSQL, args).Query(collectInto(&earlier))
			if u.Total > 0 {
				b.Queue(lockAllUploadsSQL)
			}
			b.Queue(uploadUsageSQL, args).Query(collectInto(&used))
		})
		if err != nil {
			return &uncommittedError{reads, err}
		}
		if len(earlier) > 0 {
			id, refusal = earlier[0].ID, u.CheckRepeats(earlier[0].Size, earlier[0].SHA256)
		} else {
			id, refusal = u.ID, u.CheckLimits(used[0])
		}
		return send(ctx, conn, func(b *pgx.Batch) {
			if len(earlier) == 0 && refusal == nil {
				b.Queue(insertUploadSQL, args)
			}
			b.Queue("COMMIT")
		})
	})
	if err != nil {
		return "", err
	}
	return id, refusal
}

// UploadBytes returns the size of all uploads that are not deleted.
func (s *Store) UploadBytes(ctx context.Context) (int64, error) {
	rows, err := selectAll[struct{ Bytes int64 }](ctx, s, "read the size of all uploads", reads, uploadBytesSQL, pgx.NamedArgs{})
	if err != nil {
		return 0, err
	}
	return rows[0].Bytes, nil
}

const pendingUploadsSQL = `
SELECT id, size, confirmed FROM catbird_uploads
WHERE account = @account AND id = ANY(@ids::text[]) AND NOT confirmed AND NOT deleted AND expires_at > now()`

// PendingUploads returns live uploads that are not confirmed.
func (s *Store) PendingUploads(ctx context.Context, account string, ids []string) ([]persistence.Upload, error) {
	return selectAll[persistence.Upload](ctx, s, "read pending uploads", reads, pendingUploadsSQL, pgx.NamedArgs{"account": account, "ids": ids})
}

const confirmUploadsSQL = `UPDATE catbird_uploads SET confirmed = true WHERE account = @account AND id = ANY(@ids::text[])`

// ConfirmUploads records that the bytes of uploads have arrived.
func (s *Store) ConfirmUploads(ctx context.Context, account string, ids []string) error {
	return s.changeUploads(ctx, "confirm uploads", confirmUploadsSQL, pgx.NamedArgs{"account": account, "ids": ids})
}

// findUploadSQL finds an upload that the caller may download. It determines what a former member may read with the same
// SQL as a query for a page of the log.
var findUploadSQL = strings.NewReplacer("$1", "@convo", "$2", "@caller").Replace(fill(`
WITH h AS MATERIALIZED ({head}), periods AS ({periods})
SELECT u.id, u.size, u.confirmed FROM catbird_uploads u
WHERE u.id = @id AND u.convo_id = @convo AND NOT u.deleted AND u.expires_at > now() AND (u.account = @account OR EXISTS (
	SELECT FROM h, periods p, catbird_attachments a
	WHERE h.known AND NOT h.locked
		AND a.account = u.account AND a.upload_id = u.id AND a.expires_at > now() AND (h.left_at IS NULL OR a.seq BETWEEN p.first AND p.last)
		AND (SELECT true FROM messages g WHERE g.convo_id = a.convo_id AND g.catbird_v IS NOT NULL AND g.seq = a.seq LIMIT 1)))`,
	"head", fill(headSQL, "current_seq", currentSeq, "unread", "0", "legacy_rows", legacyRows), "periods", periodsSQL))

// FindUpload returns an upload that the caller may download.
func (s *Store) FindUpload(ctx context.Context, convo, caller, id string) (persistence.Upload, error) {
	found, err := selectAll[persistence.Upload](ctx, s, "find an upload", reads, findUploadSQL,
		pgx.NamedArgs{"convo": convo, "caller": caller, "account": conversation.Account(caller), "id": id})
	if err != nil {
		return persistence.Upload{}, err
	}
	if len(found) == 0 {
		return persistence.Upload{}, conversation.ErrUploadNotFound
	}
	return found[0], nil
}

const uploadsWithHashSQL = `
WITH same AS MATERIALIZED (SELECT * FROM catbird_uploads WHERE convo_id = @convo AND sha256 = @sha256)
SELECT id, size, confirmed FROM same WHERE attached AND NOT deleted AND expires_at > now() ORDER BY created_at DESC LIMIT @limit`

// UploadsWithHash returns the uploads of a file.
func (s *Store) UploadsWithHash(ctx context.Context, convo string, sha256 []byte, limit int) ([]persistence.Upload, error) {
	return selectAll[persistence.Upload](ctx, s, "find uploads by their hash", reads, uploadsWithHashSQL,
		pgx.NamedArgs{"convo": convo, "sha256": sha256, "limit": limit})
}

const deleteUploadSQL = `
UPDATE catbird_uploads SET deleted = true, expires_at = created_at
WHERE account = @account AND id = @id AND convo_id = @convo AND NOT attached AND NOT deleted`

// DeleteUpload ends an upload that no message refers to.
func (s *Store) DeleteUpload(ctx context.Context, convo, account, id string) error {
	return s.changeUploads(ctx, "delete an upload", deleteUploadSQL, pgx.NamedArgs{"convo": convo, "account": account, "id": id})
}

const takeExpiredUploadsSQL = `
UPDATE catbird_uploads SET deleted = true, expires_at = now() + @retry::interval
WHERE id = ANY(ARRAY(SELECT id FROM catbird_uploads WHERE expires_at <= now() ORDER BY expires_at LIMIT @limit FOR UPDATE SKIP LOCKED))
RETURNING id, writable_until <= now(), account = @held, created_at`

// TakeExpiredUploads returns uploads whose bytes must be deleted.
func (s *Store) TakeExpiredUploads(ctx context.Context, retry time.Duration, limit int) ([]persistence.ExpiredUpload, error) {
	return selectAll[persistence.ExpiredUpload](ctx, s, "take expired uploads", reads, takeExpiredUploadsSQL,
		pgx.NamedArgs{"retry": retry, "limit": limit, "held": persistence.HeldAccount})
}

// ForgetUploads deletes the records of deleted uploads.
func (s *Store) ForgetUploads(ctx context.Context, ids []string) error {
	return s.changeUploads(ctx, "forget uploads", `DELETE FROM catbird_uploads WHERE id = ANY(@ids::text[]) AND deleted`, pgx.NamedArgs{"ids": ids})
}

const unknownUploadsSQL = `SELECT i FROM unnest(@ids::text[]) i WHERE (SELECT true FROM catbird_uploads WHERE id = i) IS NULL`

// UnknownUploads returns the ids that have no record.
func (s *Store) UnknownUploads(ctx context.Context, ids []string) (unknown []string, err error) {
	rows, err := selectAll[struct{ ID string }](ctx, s, "find unknown uploads", reads, unknownUploadsSQL, pgx.NamedArgs{"ids": ids})
	for _, r := range rows {
		unknown = append(unknown, r.ID)
	}
	return unknown, err
}

// changeUploads runs an idempotent statement.
func (s *Store) changeUploads(ctx context.Context, operation, sql string, args pgx.NamedArgs) error {
	return s.pipeline(ctx, s.main, operation, reads, func(b *pgx.Batch) { b.Queue(sql, args) })
}
