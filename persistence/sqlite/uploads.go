package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	releaseUploads = `UPDATE catbird_uploads SET deleted = 1 WHERE account = @account AND NOT deleted AND expires_at <= @now`

	renewUpload = `
		UPDATE catbird_uploads SET writable_until = max(writable_until, @writable_until)
		WHERE account = @account AND convo_id = @convo AND key = @key AND NOT deleted RETURNING id, size, sha256`

	// selectUploadUsage omits old files that are being deleted, so that an eviction makes room at once.
	selectUploadUsage = `
		SELECT coalesce(sum(size) FILTER (WHERE NOT deleted), 0), coalesce(sum(size) FILTER (WHERE deleted), 0), count(*)
		FROM catbird_uploads WHERE account = @account AND (backup_id = '') = (@backup = '') AND NOT (deleted AND created_at < @old)`

	selectUploadBytes = `SELECT bytes FROM catbird_upload_bytes`

	insertUpload = `
		INSERT INTO catbird_uploads (account, id, convo_id, backup_id, key, size, sha256, created_at, writable_until, expires_at)
		VALUES (@account, @id, @convo, @backup, nullif(@key, ''), @size, @sha256, @now, @writable_until, @expires_at)`
)

// CreateUpload records an upload if the account's limits allow it.
func (s *Store) CreateUpload(ctx context.Context, u persistence.NewUpload) (id string, err error) {
	var evicted int64
	err = s.write(ctx, "create an upload", func(c *conn) (err error) {
		id, evicted, err = createUpload(c, &u, time.Now())
		return err
	})
	if err == nil {
		s.quotaEvictions.Add(evicted)
	}
	return id, err
}

func createUpload(c *conn, u *persistence.NewUpload, now time.Time) (id string, evicted int64, err error) {
	args := []any{
		sql.Named("account", u.Account), sql.Named("id", u.ID), sql.Named("convo", u.Convo), sql.Named("key", u.Key),
		sql.Named("backup", u.Backup), sql.Named("size", u.Size), sql.Named("sha256", u.SHA256), sql.Named("now", micros(now)),
		sql.Named("writable_until", micros(now.Add(u.Writable))), sql.Named("expires_at", micros(now.Add(u.Life))),
		sql.Named("old", micros(now.Add(-conversation.ShortRetention))),
	}
	if _, err := c.exec(releaseUploads, args...); err != nil {
		return "", 0, err
	}
	var size int64
	var hash []byte
	repeated, err := c.row(renewUpload, args...).found(&id, &size, &hash)
	if err != nil {
		return "", 0, err
	}
	if repeated {
		return id, 0, u.CheckRepeats(size, hash)
	}
	var used persistence.UploadUsage
	readUsage := func() error {
		return c.row(selectUploadUsage, args...).scan(&used.Bytes, &used.DeletedBytes, &used.Count)
	}
	if err := readUsage(); err != nil {
		return "", 0, err
	}
	if evicted, err = evictForUpload(c, u, used); evicted > 0 {
		err = readUsage()
	}
	if err != nil {
		return "", 0, err
	}
	if err := c.row(selectUploadBytes).scan(&used.Total); err != nil {
		return "", 0, err
	}
	if err := cmp.Or(u.CheckLimits(used), c.takeRoom(0)); err != nil {
		return "", 0, err
	}
	_, err = c.exec(insertUpload, args...)
	return u.ID, evicted, err
}

// UploadBytes returns the size of all uploads that are not deleted.
func (s *Store) UploadBytes(ctx context.Context) (bytes int64, err error) {
	err = s.query(ctx, "read the size of all uploads", func(c *conn) error { return c.row(selectUploadBytes).scan(&bytes) })
	return bytes, err
}

func uploadFields(u *persistence.Upload) []any { return []any{&u.ID, &u.Size, &u.Confirmed} }

func namedNow() sql.NamedArg { return sql.Named("now", micros(time.Now())) }

// PendingUploads returns live uploads that are not confirmed.
func (s *Store) PendingUploads(ctx context.Context, account string, ids []string) (out []persistence.Upload, err error) {
	err = s.query(ctx, "read pending uploads", func(c *conn) (err error) {
		out, err = selectAll(c, uploadFields, `
			SELECT id, size, confirmed FROM catbird_uploads
			WHERE account = @account AND id IN (SELECT value FROM json_each(@ids)) AND NOT confirmed AND NOT deleted AND expires_at > @now`,
			sql.Named("account", account), sql.Named("ids", jsonList(ids)), namedNow())
		return err
	})
	return out, err
}

// ConfirmUploads records that the bytes of uploads have arrived.
func (s *Store) ConfirmUploads(ctx context.Context, account string, ids []string) error {
	return s.changeUploads(ctx, "confirm uploads",
		`UPDATE catbird_uploads SET confirmed = 1 WHERE account = @account AND id IN (SELECT value FROM json_each(@ids))`,
		sql.Named("account", account), sql.Named("ids", jsonList(ids)))
}

// FindUpload returns an upload that the caller may download.
func (s *Store) FindUpload(ctx context.Context, convo, caller, id string) (u persistence.Upload, err error) {
	err = s.snapshot(ctx, "find an upload", func(c *conn) error {
		var owner string
		allowed, err := c.row(`
			SELECT id, size, confirmed, account FROM catbird_uploads WHERE id = @id AND convo_id = @convo AND NOT deleted AND expires_at > @now`,
			sql.Named("id", id), sql.Named("convo", convo), namedNow()).found(append(uploadFields(&u), &owner)...)
		if allowed && owner != conversation.Account(caller) {
			allowed, err = canReadAttachment(c, convo, caller, owner, id)
		}
		if err == nil && !allowed {
			return conversation.ErrUploadNotFound
		}
		return err
	})
	return u, err
}

// UploadsWithHash returns the uploads of a file.
func (s *Store) UploadsWithHash(ctx context.Context, convo string, sha256 []byte, limit int) ([]persistence.Upload, error) {
	return queryAll(ctx, s, "find uploads by their hash", uploadFields, `
		SELECT id, size, confirmed FROM catbird_uploads
		WHERE convo_id = @convo AND sha256 = @sha256 AND attached AND NOT deleted AND expires_at > @now ORDER BY created_at DESC LIMIT @limit`,
		sql.Named("convo", convo), sql.Named("sha256", sha256), namedNow(), sql.Named("limit", limit))
}

// canReadAttachment reports whether a message refers to owner's upload, and the caller is either a member or a former
// member who can read that message.
func canReadAttachment(c *conn, convo, caller, owner, id string) (bool, error) {
	a, err := readAccess(c, convo, caller)
	if conversation.CodeOf(err) != "" || a.locked {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	periods := []persistence.Period{{To: a.last}}
	if !a.active {
		if periods, err = readPeriods(c, convo, caller, a, 0); err != nil {
			return false, err
		}
	}
	for _, p := range periods {
		found, err := c.row(`
			SELECT 1 FROM catbird_attachments a WHERE account = @owner AND upload_id = @id AND expires_at > @now AND seq BETWEEN @first AND @last
				AND EXISTS (SELECT 1 FROM messages g WHERE g.convo_id = a.convo_id AND g.seq = a.seq) LIMIT 1`,
			sql.Named("owner", owner), sql.Named("id", id), namedNow(), sql.Named("first", p.From), sql.Named("last", p.To)).found(new(int))
		if found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// DeleteUpload ends an upload that no message refers to.
func (s *Store) DeleteUpload(ctx context.Context, convo, account, id string) error {
	return s.changeUploads(ctx, "delete an upload", `
		UPDATE catbird_uploads SET deleted = 1, expires_at = created_at
		WHERE account = @account AND id = @id AND convo_id = @convo AND NOT attached AND NOT deleted`,
		sql.Named("account", account), sql.Named("id", id), sql.Named("convo", convo))
}

// TakeExpiredUploads returns uploads whose bytes must be deleted.
func (s *Store) TakeExpiredUploads(ctx context.Context, retry time.Duration, limit int) (out []persistence.ExpiredUpload, err error) {
	err = s.write(ctx, "take expired uploads", func(c *conn) (err error) {
		fields := func(u *persistence.ExpiredUpload) []any {
			return []any{&u.ID, &u.Final, &u.Held, (*storedTime)(&u.CreatedAt)}
		}
		out, err = selectAll(c, fields, `
			UPDATE catbird_uploads SET deleted = 1, expires_at = @now + @retry
			WHERE id IN (SELECT id FROM catbird_uploads WHERE expires_at <= @now ORDER BY expires_at LIMIT @limit)
			RETURNING id, writable_until <= @now, account = @held, created_at`,
			namedNow(), sql.Named("retry", retry.Microseconds()), sql.Named("limit", limit), sql.Named("held", persistence.HeldAccount))
		return err
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// ForgetUploads deletes the records of deleted uploads.
func (s *Store) ForgetUploads(ctx context.Context, ids []string) error {
	return s.changeUploads(ctx, "forget uploads",
		`DELETE FROM catbird_uploads WHERE id IN (SELECT value FROM json_each(@ids)) AND deleted`, sql.Named("ids", jsonList(ids)))
}

// UnknownUploads returns the ids that have no record.
func (s *Store) UnknownUploads(ctx context.Context, ids []string) (unknown []string, err error) {
	err = s.query(ctx, "find unknown uploads", func(c *conn) (err error) {
		unknown, err = selectAll(c, oneField[string],
			`SELECT i.value FROM json_each(@ids) i WHERE NOT EXISTS (SELECT 1 FROM catbird_uploads u WHERE u.id = i.value)`, sql.Named("ids", jsonList(ids)))
		return err
	})
	return unknown, err
}

func (s *Store) changeUploads(ctx context.Context, operation, text string, args ...any) error {
	return s.write(ctx, operation, func(c *conn) error {
		_, err := c.exec(text, args...)
		return err
	})
}
