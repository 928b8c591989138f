package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"sync"

	"catbird/persistence"
	blobs "catbird/persistence/blob"
)

// filesTable exists only in backups. It has each file in parts, so that none must fit in memory.
const (
	filesTable = "catbird_backup_files"
	partSize   = 1 << 20
)

// Reader reads the uploads, the files and the decisions of a database or a backup of any release. A node may use
// the database meanwhile. It is safe for concurrent use.
type Reader struct {
	path string
	db   *sql.DB

	mu sync.Mutex
	c  *conn // nil after Close
}

// OpenReader opens a file read-only. The caller closes the Reader.
func OpenReader(ctx context.Context, path string) (r *Reader, err error) {
	r = &Reader{}
	if r.path, err = filepath.Abs(path); err != nil {
		return nil, err
	}
	if r.db, _, err = openReadOnly(ctx, path); err != nil {
		return nil, err
	}
	if r.c, err = openConn(ctx, r.db); err != nil {
		return nil, errors.Join(err, r.db.Close())
	}
	return r, nil
}

// Close may be called more than once.
func (r *Reader) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.c
	if r.c = nil; c == nil {
		return nil
	}
	return errors.Join(c.close(), r.db.Close())
}

func (r *Reader) use(f func(*conn) error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.c == nil {
		return sql.ErrConnDone
	}
	return f(r.c)
}

// ListUploads returns a page of the live uploads.
func (r *Reader) ListUploads(_ context.Context, from string, limit int) (out []persistence.ListedUpload, err error) {
	err = r.use(func(c *conn) error {
		out, err = selectUploads(c, from, limit)
		return err
	})
	return out, err
}

// FilesShared reports whether a backup has the mark of [Draft.MarkFilesShared].
func (r *Reader) FilesShared() (shared bool, err error) {
	err = r.use(func(c *conn) error { return c.row(`SELECT user_version = 1 FROM pragma_user_version`).scan(&shared) })
	return shared, err
}

// Decisions returns all decisions. For a database that does not list them yet, it returns what the migration would add.
func (r *Reader) Decisions(ctx context.Context) (out []persistence.Decision, err error) {
	err = r.use(func(c *conn) error {
		if moderated, err := hasTable(c, "catbird_bans"); !moderated {
			return err
		}
		listed, err := hasTable(c, "catbird_decisions")
		if err == nil && !listed {
			err = inferDecisions(ctx, c)
		}
		if err == nil {
			out, err = selectDecisions(c, persistence.DecisionKey{}, -1)
		}
		return err
	})
	return out, err
}

// inferDecisions runs the last part of the migration on a temporary table.
func inferDecisions(ctx context.Context, c *conn) error {
	script, err := migrations.ReadFile("migrations/00047_decisions.sql")
	if err != nil {
		return err
	}
	inserts := string(script[strings.LastIndex(string(script), "-- +goose StatementEnd"):])
	_, err = c.sc.ExecContext(ctx, `PRAGMA temp_store = MEMORY;
		CREATE TEMP TABLE catbird_decisions (account, subject, action, decided_at, PRIMARY KEY (account, subject));`+inserts)
	return err
}

// Open returns a file of a backup, or [blobs.ErrNotFound].
func (r *Reader) Open(_ context.Context, key string) (io.ReadCloser, error) {
	f := &storedFile{from: r, key: key}
	if err := f.loadPart(); errors.Is(err, io.EOF) {
		return nil, blobs.ErrNotFound
	} else if err != nil {
		return nil, err
	}
	return io.NopCloser(f), nil
}

type storedFile struct {
	from   *Reader
	key    string
	next   int
	unread []byte
}

func (f *storedFile) loadPart() error {
	return f.from.use(func(c *conn) error {
		found, err := hasTable(c, filesTable)
		if found {
			found, err = c.row(`SELECT data FROM main.`+filesTable+` WHERE key = ?1 AND part = ?2`, f.key, f.next).found(&f.unread)
		}
		if f.next++; err == nil && !found {
			return io.EOF
		}
		return err
	})
}

func (f *storedFile) Read(p []byte) (int, error) {
	for len(f.unread) == 0 {
		if err := f.loadPart(); err != nil {
			return 0, err
		}
	}
	n := copy(p, f.unread)
	f.unread = f.unread[n:]
	return n, nil
}
