package sqlstore

import (
	"context"
	"slices"
	"strings"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// selectBackupState locks the uploads that the cleanup or their owner could otherwise end before the commit.
	selectBackupState = `
		SELECT coalesce(max(revision) FILTER (WHERE id = @id), 0), count(*) FILTER (WHERE id = @id AND manifest = @manifest) > 0, count(*),
			(SELECT count(*) FROM catbird_uploads WHERE account = @account AND id = ANY(@uploads) AND backup_id = @id AND attached AND NOT deleted)
			+ (SELECT count(*) FROM (SELECT 1 FROM catbird_uploads WHERE account = @account AND id = ANY(@uploads) AND backup_id = @id
				AND NOT attached AND confirmed AND ` + uploadLive + ` FOR UPDATE) u)
		FROM (SELECT * FROM catbird_backups WHERE account = @account FOR UPDATE) b`

	uploadsOfBackup = `FROM catbird_uploads u WHERE u.account = @account AND u.backup_id = b.id AND u.attached AND NOT u.deleted`
)

// PutBackup stores a revision of a backup.
func (s *Store) PutBackup(ctx context.Context, account string, b persistence.Backup) error {
	args := Args{
		"account": account, "id": b.ID, "device": b.Device, "revision": b.Revision, "at": b.UpdatedAt, "manifest": b.Manifest,
		"uploads": b.Uploads, "ids": b.Arrived, "forever": conversation.KeptForever,
	}
	var stored persistence.BackupState
	read := newBatch(args).lock("uploads of "+account).exec(confirmUploads).one(&stored, selectBackupState)
	return s.db.Transact(ctx, "store a backup", Change, read, func() (*Batch, error) {
		if isNew, err := b.Admit(stored); !isNew {
			return nil, err
		}
		return newBatch(args).takeRoom(len(b.Manifest)).exec(
			`INSERT INTO catbird_backups (account, id, device, revision, updated_at, manifest) VALUES (@account, @id, @device, @revision, @at, @manifest)
			ON CONFLICT (account, id) DO UPDATE SET device = @device, revision = @revision, updated_at = @at, manifest = @manifest`,
			`UPDATE catbird_uploads SET attached = true, expires_at = @forever WHERE account = @account AND id = ANY(@uploads) AND NOT attached`,
			`UPDATE catbird_uploads SET deleted = true, expires_at = created_at
			WHERE account = @account AND backup_id = @id AND NOT deleted AND id NOT IN (SELECT u.id FROM unnest(@uploads) u (id))`), nil
	})
}

// ListBackups returns an account's backups, or one of them.
func (s *Store) ListBackups(ctx context.Context, account, id string) (backups []persistence.Backup, err error) {
	rows, err := s.all[struct {
		persistence.Backup
		UploadIDs string
	}](ctx, "list backups", Read, `
		SELECT id, device, revision, updated_at, (SELECT coalesce(sum(u.size), 0) `+uploadsOfBackup+`), CASE WHEN id = @id THEN manifest END,
			coalesce(CASE WHEN id = @id THEN (SELECT string_agg(u.id, ' ' ORDER BY u.id) `+uploadsOfBackup+`) END, '')
		FROM catbird_backups b WHERE account = @account AND @id IN ('', id) ORDER BY updated_at DESC, id`,
		Args{"account": account, "id": id})
	for _, row := range rows {
		row.Uploads = slices.Collect(strings.FieldsSeq(row.UploadIDs))
		backups = append(backups, row.Backup)
	}
	return backups, err
}

// DeleteBackup deletes a backup. A trigger ends its uploads.
func (s *Store) DeleteBackup(ctx context.Context, account, id string) error {
	return s.exec(ctx, "delete a backup", Idempotent, `DELETE FROM catbird_backups WHERE account = @account AND id = @id`, Args{"account": account, "id": id})
}
