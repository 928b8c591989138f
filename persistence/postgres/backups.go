package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

// putUsualBackupSQL stores a revision that [persistence.Backup.Admit] would admit, and otherwise changes nothing. Like
// DeleteBackup, it locks the backup before its uploads. IS TRUE makes it read the account's uploads once, instead of
// looking up each id.
const putUsualBackupSQL = `
WITH own AS MATERIALIZED (
	SELECT id FROM catbird_backups WHERE account = @account FOR UPDATE
), added AS MATERIALIZED (
	SELECT id FROM catbird_uploads WHERE (SELECT count(*) FROM own) >= 0 AND account = @account AND backup_id = @id AND NOT attached AND NOT deleted
		AND (id IN (SELECT unnest(@uploads::text[])) AND (confirmed OR id = ANY(@arrived::text[])) AND expires_at > now()) IS TRUE FOR UPDATE
), kept AS (
	SELECT FROM catbird_uploads WHERE EXISTS (SELECT FROM own WHERE id = @id) AND account = @account AND backup_id = @id AND attached AND NOT deleted
		AND (id IN (SELECT unnest(@uploads::text[]))) IS TRUE
), stored AS (
	INSERT INTO catbird_backups AS b (account, id, device, revision, updated_at, manifest)
	SELECT @account::text, @id::text, @device::text, @revision::bigint, @at::timestamptz, @manifest::bytea
	WHERE (SELECT count(*) FROM own WHERE id <> @id) < @max_backups
		AND (SELECT count(*) FROM added) + (SELECT count(*) FROM kept) = cardinality(@uploads::text[])
	ON CONFLICT (account, id) DO UPDATE
	SET device = excluded.device, revision = excluded.revision, updated_at = excluded.updated_at, manifest = excluded.manifest
	WHERE b.revision < excluded.revision RETURNING true
), attached AS (
	UPDATE catbird_uploads SET confirmed = true, attached = true, expires_at = @forever
	WHERE EXISTS (SELECT FROM stored) AND account = @account AND id = ANY(ARRAY(SELECT id FROM added))
), ended AS (
	UPDATE catbird_uploads SET deleted = true, expires_at = created_at
	WHERE EXISTS (SELECT FROM stored) AND account = @account AND backup_id = @id AND NOT deleted AND id NOT IN (SELECT unnest(@uploads::text[]))
)
SELECT EXISTS (SELECT FROM stored)`

// PutBackup stores the next revision of a backup in one round trip. It leaves retries and refusals to package sqlstore.
func (s *Store) PutBackup(ctx context.Context, account string, b persistence.Backup) error {
	args := pgx.NamedArgs{
		"account": account, "id": b.ID, "device": b.Device, "revision": b.Revision, "at": b.UpdatedAt, "manifest": b.Manifest,
		"uploads": append([]string{}, b.Uploads...), "arrived": b.Arrived, "forever": conversation.KeptForever, "max_backups": conversation.MaxBackups,
	}
	var stored bool
	err := s.pipeline(ctx, s.main, "store a backup", changes, func(batch *pgx.Batch) {
		batch.Queue(lockUploadsSQL, args)
		batch.Queue(putUsualBackupSQL, args).QueryRow(func(row pgx.Row) error { return row.Scan(&stored) })
	})
	if err != nil || stored {
		return err
	}
	return s.Store.PutBackup(ctx, account, b)
}
