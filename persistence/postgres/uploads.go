package postgres

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// lockUploadsSQL serializes an account's new uploads, so that its quota holds.
	lockUploadsSQL = `SELECT pg_advisory_xact_lock(hashtextextended('catbird uploads of ' || @account, 0))`

	// lockAllUploadsSQL does the same for the total of all accounts.
	lockAllUploadsSQL = `SELECT pg_advisory_xact_lock(hashtextextended('catbird uploads', 0))`

	// releaseUploadsSQL marks an account's expired uploads as deleted, so that none can come back after its share of
	// the quota has gone to another file. It skips locked uploads, which keep counting towards the quota, because a new
	// message may be about to refer to them.
	releaseUploadsSQL = `
UPDATE catbird_uploads SET deleted = true WHERE account = @account AND id = ANY(ARRAY(
	SELECT id FROM catbird_uploads WHERE account = @account AND NOT deleted AND expires_at <= now() FOR UPDATE SKIP LOCKED))`

	renewUploadSQL = `
UPDATE catbird_uploads SET writable_until = greatest(writable_until, now() + @writable::interval)
WHERE account = @account AND convo_id = @convo AND key = @key AND NOT deleted RETURNING id, size, sha256`

	// insertUploadSQL inserts an upload that fits and repeats no other. It returns the usage before that.
	insertUploadSQL = `
WITH used (bytes, deleted_bytes, count, total) AS (
	SELECT coalesce(sum(size) FILTER (WHERE NOT deleted), 0)::bigint, coalesce(sum(size) FILTER (WHERE deleted), 0)::bigint, count(*),
		(SELECT coalesce(sum(bytes), 0)::bigint FROM catbird_upload_bytes)
	FROM catbird_uploads WHERE account = @account AND (backup_id = '') = (@backup = '')
), inserted AS (
	INSERT INTO catbird_uploads (account, id, convo_id, backup_id, key, size, sha256, created_at, writable_until, expires_at)
	SELECT @account::text, @id::text, @convo::text, @backup::text, nullif(@key::text, ''), @size::bigint, @sha256::bytea,
		now(), now() + @writable::interval, now() + @life::interval
	FROM used WHERE bytes <= @max_bytes AND deleted_bytes <= @max_deleted_bytes AND count <= @max_count AND total <= @max_total
	ON CONFLICT (account, convo_id, key) WHERE key IS NOT NULL AND NOT deleted DO NOTHING
)
SELECT * FROM used`
)

type earlierUpload struct {
	ID     string
	Size   int64
	SHA256 []byte
}

// CreateUpload records an upload if the account's limits allow it, in one round trip.
func (s *Store) CreateUpload(ctx context.Context, u persistence.NewUpload) (id string, err error) {
	most := u.MaxUsage()
	args := pgx.NamedArgs{
		"account": u.Account, "id": u.ID, "convo": u.Convo, "key": u.Key, "size": u.Size, "sha256": u.SHA256,
		"backup": u.Backup, "life": u.Life, "writable": u.Writable,
		"max_bytes": most.Bytes, "max_deleted_bytes": most.DeletedBytes, "max_count": most.Count, "max_total": most.Total,
	}
	var earlier []earlierUpload
	var used []persistence.UploadUsage
	err = s.pipeline(ctx, s.main, "create an upload", changes, func(b *pgx.Batch) {
		b.Queue(lockUploadsSQL, args)
		b.Queue(releaseUploadsSQL, args)
		if u.Key != "" {
			b.Queue(renewUploadSQL, args).Query(collectInto(&earlier))
		}
		if u.Total > 0 {
			b.Queue(lockAllUploadsSQL)
		}
		b.Queue(insertUploadSQL, args).Query(collectInto(&used))
	})
	switch {
	case err != nil:
		return "", err
	case len(earlier) > 0:
		return earlier[0].ID, u.CheckRepeats(earlier[0].Size, earlier[0].SHA256)
	}
	return u.ID, u.CheckLimits(used[0])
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
