package sqlite

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"catbird/persistence"
)

// Locate returns this opening of the database, and the path and the inode of its file. The inode distinguishes a copy
// that has the same path in another container.
func (s *Store) Locate(context.Context) (persistence.Location, error) {
	var info unix.Stat_t
	path, err := filepath.EvalSymlinks(s.path)
	if err == nil {
		err = unix.Stat(path, &info)
	}
	if err != nil {
		return persistence.Location{}, fmt.Errorf("sqlite: locate %s: %w", s.path, err)
	}
	return persistence.Location{Instance: s.instance, Address: fmt.Sprint(path, " ", info.Ino)}, nil
}

// FileClaims returns the claims on a store.
func (s *Store) FileClaims(ctx context.Context, store string) (out []persistence.FileClaim, err error) {
	err = s.query(ctx, "read the claims on files", func(c *conn) (err error) {
		out, err = selectAll(c, func(f *persistence.FileClaim) []any { return []any{&f.Term, &f.Counter, &f.Files, &f.Strays} },
			`SELECT term, counter, files, strays FROM catbird_file_stores WHERE store = @store`, sql.Named("store", store))
		return err
	})
	return out, err
}

// SaveFileClaim creates a claim, or raises its counter.
func (s *Store) SaveFileClaim(ctx context.Context, store, term string, counter int64) error {
	return s.changeUploads(ctx, "save a claim on files", `
		INSERT INTO catbird_file_stores (store, term, counter) VALUES (@store, @term, @counter)
		ON CONFLICT (store, term) DO UPDATE SET counter = max(counter, excluded.counter)`,
		sql.Named("store", store), sql.Named("term", term), sql.Named("counter", counter))
}

// SaveSweep records the result of a sweep.
func (s *Store) SaveSweep(ctx context.Context, store, term string, files, strays int64) error {
	return s.changeUploads(ctx, "save a sweep", `UPDATE catbird_file_stores SET files = @files, strays = @strays WHERE store = @store AND term = @term`,
		sql.Named("store", store), sql.Named("term", term), sql.Named("files", files), sql.Named("strays", strays))
}

const (
	dropStrayFiles = `DELETE FROM catbird_stray_files WHERE term = @term AND id NOT IN (SELECT value FROM json_each(@ids))`
	dueStrayFiles  = `SELECT id FROM catbird_stray_files WHERE term = @term AND found_at <= @now - @hold`
	addStrayFiles  = `INSERT OR IGNORE INTO catbird_stray_files (term, id, found_at) SELECT @term, value, @now FROM json_each(@ids)`
)

// HoldStrayFiles replaces the list of files without a record, and returns those that are due.
func (s *Store) HoldStrayFiles(ctx context.Context, term string, ids []string, hold time.Duration) (due []string, err error) {
	args := []any{sql.Named("term", term), sql.Named("ids", jsonList(append([]string{}, ids...))), sql.Named("hold", hold.Microseconds()), namedNow()}
	err = s.write(ctx, "hold stray files", func(c *conn) (err error) {
		if _, err := c.exec(dropStrayFiles, args...); err != nil {
			return err
		}
		if due, err = selectAll(c, func(id *string) []any { return []any{id} }, dueStrayFiles, args...); err != nil {
			return err
		}
		_, err = c.exec(addStrayFiles, args...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return due, nil
}

// holdUpload replaces the record, which also deletes the rows that refer to it.
const holdUpload = `REPLACE INTO catbird_uploads (account, id, convo_id, size, sha256, deleted, created_at, writable_until, expires_at)
	SELECT @held, id, '', 0, x'', 1, created_at, writable_until, @now + @hold FROM catbird_uploads
	WHERE id IN (SELECT value FROM json_each(@ids)) AND deleted`

// HoldUploads postpones the deletion of expired uploads.
func (s *Store) HoldUploads(ctx context.Context, ids []string, hold time.Duration) error {
	return s.changeUploads(ctx, "hold uploads", holdUpload,
		sql.Named("held", persistence.HeldAccount), sql.Named("ids", jsonList(ids)), sql.Named("hold", hold.Microseconds()), namedNow())
}

const holdUnattachedUploads = `UPDATE catbird_uploads SET expires_at = @until WHERE (account, id) IN (SELECT * FROM (
	SELECT account, id FROM catbird_uploads INDEXED BY catbird_uploads_unattached WHERE NOT attached AND NOT deleted AND expires_at < @until
	UNION ALL SELECT account, id FROM catbird_uploads WHERE account = @held AND +expires_at < @until))`

// HoldUnattachedUploads postpones the expiry of uploads that no message has.
func (s *Store) HoldUnattachedUploads(ctx context.Context, hold time.Duration) error {
	return s.changeUploads(ctx, "hold unattached uploads", holdUnattachedUploads,
		sql.Named("until", micros(time.Now().Add(hold))), sql.Named("held", persistence.HeldAccount))
}
