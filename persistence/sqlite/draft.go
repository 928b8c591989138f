package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"catbird/persistence"
	blobs "catbird/persistence/blob"
)

// partialPrefix starts the name of a directory in which a copy is written until it is complete.
const partialPrefix = ".catbird-partial-"

// Draft is a copy of a database that is not complete. It has a locked directory of its own.
type Draft struct {
	Reader
	lock *os.File
}

// newDraft creates a draft in parent. With resume, it continues one that has files and whose process has ended. It
// deletes the other abandoned drafts, and ignores those of other users.
func newDraft(ctx context.Context, parent string, resume bool) (d *Draft, err error) {
	entries, _ := os.ReadDir(parent) // MkdirTemp reports a fault of the directory
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), partialPrefix) || !isOwnDir(entry) {
			continue
		}
		dir := filepath.Join(parent, entry.Name())
		lock, err := lockDir(dir)
		if err != nil {
			continue
		}
		if resume && d == nil {
			if d = resumeDraft(ctx, dir, lock); d != nil {
				continue
			}
		}
		if ctx.Err() == nil {
			_ = os.RemoveAll(dir) // the next draft tries again
		}
		_ = lock.Close() // it has no content
	}
	if d != nil {
		return d, nil
	}
	dir, err := os.MkdirTemp(parent, partialPrefix)
	if err != nil {
		return nil, fmt.Errorf("cannot write to %s: %w", parent, err)
	}
	lock, err := lockDir(dir)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	if d, err = openDraft(ctx, dir, lock); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir), lock.Close())
	}
	return d, nil
}

func isOwnDir(entry os.DirEntry) bool {
	info, err := entry.Info()
	if err != nil || !info.IsDir() {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid()
}

func openDraft(ctx context.Context, dir string, lock *os.File) (d *Draft, err error) {
	d = &Draft{lock: lock}
	if d.path, err = filepath.Abs(filepath.Join(dir, "partial")); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(d.path, os.O_CREATE|os.O_RDWR, 0o600) // SQLite would make it world-readable
	if err != nil {
		return nil, err
	}
	if err := f.Close(); err != nil {
		return nil, err
	}
	// A draft is checked before it is used, and synced before it is published.
	u := url.URL{Scheme: "file", Path: d.path, RawQuery: "_pragma=busy_timeout(5000)&_pragma=synchronous(OFF)&_pragma=secure_delete(ON)&_pragma=temp_store(MEMORY)"}
	if d.db, err = sql.Open("sqlite", u.String()); err != nil {
		return nil, err
	}
	if d.c, err = openConn(ctx, d.db); err != nil {
		return nil, errors.Join(err, d.db.Close())
	}
	return d, nil
}

// resumeDraft returns the draft in dir without its snapshot, or nil if it is of no use.
func resumeDraft(ctx context.Context, dir string, lock *os.File) *Draft {
	d, err := openDraft(ctx, dir, lock)
	if err != nil {
		return nil
	}
	if !d.hasFiles() || d.checkPages(ctx) != nil || d.runEach(ctx, dropTablesSQL, `SELECT 'PRAGMA main.user_version = 0'`) != nil {
		_ = d.Close() // the caller deletes it
		return nil
	}
	return d
}

func (d *Draft) hasFiles() (found bool) {
	return d.use(func(c *conn) error {
		return c.row(`SELECT EXISTS (SELECT 1 FROM main.` + filesTable + `)`).scan(&found)
	}) == nil && found
}

// discard deletes the draft. It keeps the files of one that has failed for a cause outside SQLite, such as a signal.
func (d *Draft) discard(ctx context.Context, failure error) error {
	keep := failure != nil && (ctx.Err() != nil || codeOf(failure) == 0) && d.hasFiles()
	err := d.Close()
	if !keep {
		err = errors.Join(err, os.RemoveAll(filepath.Dir(d.path)))
	}
	return errors.Join(err, d.lock.Close())
}

// These queries return statements. Indexes precede the rows, so SQLite copies them in order, and needs no space to
// sort them. Triggers follow the rows, so none runs.
const (
	copiedObjects = ` tbl_name <> '` + filesTable + `' AND name NOT LIKE 'sqlite\_%' ESCAPE '\' `

	dropTablesSQL   = `SELECT format('DROP %s main."%w"', type, name) FROM main.sqlite_schema WHERE type IN ('table', 'view') AND` + copiedObjects
	createTablesSQL = `SELECT sql FROM source.sqlite_schema WHERE type IN ('table', 'index') AND` + copiedObjects + `ORDER BY type = 'index', rowid`
	copyRowsSQL     = `SELECT format('INSERT INTO main."%w" SELECT * FROM source."%w"', name, name) FROM source.sqlite_schema WHERE type = 'table' AND` + copiedObjects
	copyCountersSQL = `SELECT 'DELETE FROM main.sqlite_sequence; INSERT INTO main.sqlite_sequence SELECT * FROM source.sqlite_sequence'
		FROM source.sqlite_schema WHERE name = 'sqlite_sequence'`
	createRestSQL = `SELECT sql FROM source.sqlite_schema WHERE type NOT IN ('table', 'index') AND` + copiedObjects + `ORDER BY rowid`
)

// copyTables copies one snapshot of a database, apart from its files. VACUUM INTO can neither leave a table out
// nor write to a database that has one.
func (d *Draft) copyTables(ctx context.Context, from string) error {
	u := url.URL{Scheme: "file", Path: from, RawQuery: "mode=ro"}
	_, err := d.c.sc.ExecContext(ctx, `ATTACH ?1 AS source`, u.String())
	if err == nil {
		err = d.runEach(ctx, `SELECT 'BEGIN'`, createTablesSQL, copyRowsSQL, copyCountersSQL, createRestSQL, `SELECT 'COMMIT'`)
	}
	if err != nil {
		return fmt.Errorf("copy the database: %w", errors.Join(context.Cause(ctx), err))
	}
	return nil
}

// runEach runs the statements that the queries return.
func (d *Draft) runEach(ctx context.Context, queries ...string) error {
	for _, query := range queries {
		statements, err := selectAll(d.c, func(s *string) []any { return []any{s} }, query)
		if err != nil {
			return err
		}
		for _, text := range statements {
			if _, err := d.c.sc.ExecContext(ctx, text); err != nil {
				return err
			}
		}
	}
	return nil
}

// MarkFilesShared records that the files of this backup are stored beside it. A restore could not tell otherwise
// whether they were left out on purpose.
func (d *Draft) MarkFilesShared() error {
	return d.use(func(c *conn) error {
		_, err := c.exec(`PRAGMA main.user_version = 1`)
		return err
	})
}

// Put stores a file.
func (d *Draft) Put(ctx context.Context, o blobs.Object, body io.Reader) error {
	exec := func(text string, args ...any) error {
		return d.use(func(c *conn) error {
			_, err := c.exec(text, args...)
			return err
		})
	}
	remove := func() error { return exec(`DELETE FROM main.`+filesTable+` WHERE key = ?1`, o.Key) }
	err := exec(`CREATE TABLE IF NOT EXISTS main.` + filesTable + ` (key TEXT NOT NULL, part INTEGER NOT NULL, data BLOB, PRIMARY KEY (key, part))`)
	if err == nil {
		err = remove()
	}
	buffer := make([]byte, min(o.Size+1, partSize))
	for part, n := 0, len(buffer); err == nil && n == len(buffer); part++ {
		if n, err = io.ReadFull(body, buffer); err == nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = errors.Join(ctx.Err(), exec(`INSERT INTO main.`+filesTable+` VALUES (?1, ?2, ?3)`, o.Key, part, buffer[:n]))
		}
	}
	if err != nil {
		return errors.Join(err, remove())
	}
	return nil
}

const (
	keyOfUpload = `'` + persistence.UploadPrefix + `' || id`

	dropUnlistedFiles = `DELETE FROM main.` + filesTable + ` WHERE key NOT IN (
		SELECT ` + keyOfUpload + ` FROM main.catbird_uploads WHERE NOT deleted AND expires_at > @now)`

	endVanishedUploads = `UPDATE main.catbird_uploads SET deleted = 1, expires_at = created_at WHERE NOT deleted AND expires_at > @now
		AND id NOT IN (SELECT id FROM source.catbird_uploads WHERE NOT deleted AND expires_at > @now)`
)

// settleFiles makes the snapshot and the files agree about the uploads that were deleted during the backup.
func (d *Draft) settleFiles(withFiles bool) error {
	hasUploads, err := hasTable(d.c, "catbird_uploads")
	switch {
	case err != nil || !withFiles:
	case hasUploads && d.hasFiles():
		_, err = execAll(d.c, []string{dropUnlistedFiles, endVanishedUploads + ` AND ` + keyOfUpload + ` NOT IN (SELECT key FROM main.` + filesTable + `)`}, namedNow())
	case hasUploads:
		_, err = d.c.exec(endVanishedUploads, namedNow())
	default: // the files are those of another database
		_, err = d.c.exec(`DROP TABLE IF EXISTS main.` + filesTable)
	}
	return err
}

// checkPages runs SQLite's check of all pages and indexes.
func (d *Draft) checkPages(ctx context.Context) error {
	var result string
	if err := d.c.sc.QueryRowContext(ctx, `PRAGMA main.integrity_check(1)`).Scan(&result); err != nil {
		return err
	}
	if result != "ok" {
		return fmt.Errorf("the database is damaged: %s", result)
	}
	return nil
}

// check checks the draft, and closes its database unless it was interrupted.
func (d *Draft) check(ctx context.Context) error {
	err := d.checkPages(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return errors.Join(err, d.Close())
}
