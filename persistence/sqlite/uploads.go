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

func uploadFields(u *persistence.Upload) []any { return []any{&u.ID, &u.Size, &u.Confirmed} }

func namedNow() sql.NamedArg { return sql.Named("now", micros(time.Now())) }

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
