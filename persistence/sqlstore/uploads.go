package sqlstore

import (
	"context"
	"time"

	"catbird/persistence"
)

// uploadLive is true for an upload that has not ended. IS TRUE keeps the planner from using the index of expiries.
const uploadLive = `NOT deleted AND (expires_at > now()) IS TRUE`

// UploadBytes returns the size of all uploads that are not deleted.
func (s *Store) UploadBytes(ctx context.Context) (int64, error) {
	return s.one[int64](ctx, "read the size of all uploads", Read, `SELECT coalesce(sum(bytes), 0) FROM catbird_upload_bytes`, nil)
}

// PendingUploads returns live uploads that are not confirmed.
func (s *Store) PendingUploads(ctx context.Context, account string, ids []string) ([]persistence.Upload, error) {
	return s.all[persistence.Upload](ctx, "read pending uploads", Read,
		`SELECT id, size, confirmed FROM catbird_uploads WHERE account = @account AND id = ANY(@ids) AND NOT confirmed AND `+uploadLive,
		Args{"account": account, "ids": ids})
}

const confirmUploads = `UPDATE catbird_uploads SET confirmed = true WHERE account = @account AND id = ANY(@ids)`

// ConfirmUploads records that the bytes of uploads have arrived.
func (s *Store) ConfirmUploads(ctx context.Context, account string, ids []string) error {
	return s.exec(ctx, "confirm uploads", Idempotent, confirmUploads, Args{"account": account, "ids": ids})
}

// UploadsWithHash returns the uploads of a file.
func (s *Store) UploadsWithHash(ctx context.Context, convo string, sha256 []byte, limit int) ([]persistence.Upload, error) {
	return s.all[persistence.Upload](ctx, "find uploads by their hash", Read, `
		WITH same AS MATERIALIZED (SELECT * FROM catbird_uploads WHERE convo_id = @convo AND sha256 = @sha256)
		SELECT id, size, confirmed FROM same WHERE attached AND `+uploadLive+` ORDER BY created_at DESC LIMIT @limit`,
		Args{"convo": convo, "sha256": sha256, "limit": limit})
}

// DeleteUpload ends an upload that no message refers to.
func (s *Store) DeleteUpload(ctx context.Context, convo, account, id string) error {
	return s.exec(ctx, "delete an upload", Idempotent, `
		UPDATE catbird_uploads SET deleted = true, expires_at = created_at
		WHERE account = @account AND id = @id AND convo_id = @convo AND NOT attached AND NOT deleted`,
		Args{"convo": convo, "account": account, "id": id})
}

// TakeExpiredUploads returns uploads whose bytes must be deleted.
func (s *Store) TakeExpiredUploads(ctx context.Context, retry time.Duration, limit int) ([]persistence.ExpiredUpload, error) {
	return s.all[persistence.ExpiredUpload](ctx, "take expired uploads", Idempotent, `
		UPDATE catbird_uploads SET deleted = true, expires_at = now() + @retry
		WHERE id = ANY(ARRAY(SELECT id FROM catbird_uploads WHERE expires_at <= now() ORDER BY expires_at LIMIT @limit FOR UPDATE SKIP LOCKED))
		RETURNING id, writable_until <= now(), account = @held, created_at`,
		Args{"retry": retry, "limit": limit, "held": persistence.HeldAccount})
}

// ForgetUploads deletes the records of deleted uploads.
func (s *Store) ForgetUploads(ctx context.Context, ids []string) error {
	return s.exec(ctx, "forget uploads", Idempotent, `DELETE FROM catbird_uploads WHERE id = ANY(@ids) AND deleted`, Args{"ids": ids})
}

// UnknownUploads returns the ids that have no record.
func (s *Store) UnknownUploads(ctx context.Context, ids []string) ([]string, error) {
	return s.all[string](ctx, "find unknown uploads", Read,
		`SELECT u.id FROM unnest(@ids) u (id) WHERE (SELECT true FROM catbird_uploads WHERE id = u.id) IS NULL`, Args{"ids": ids})
}
