package postgres

import (
	"context"
	"fmt"
	"hash/fnv"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
)

// identitySQL identifies one database in one run of one server. It needs no privilege.
const identitySQL = `
SELECT extract(epoch FROM pg_postmaster_start_time())::text || ' ' || oid::text FROM pg_database WHERE datname = current_database()`

// allowedSQL returns [persistence.PoolStats.Allowed]. $1 is the PID that the server has announced. A pooler makes that
// PID up, and has limits of its own.
const allowedSQL = `
SELECT CASE WHEN pg_backend_pid() <> $1::bigint THEN 0 ELSE least(
	current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
		- coalesce(current_setting('reserved_connections', true)::int, 0),
	(SELECT nullif(rolconnlimit, -1) FROM pg_roles WHERE rolname = session_user),
	(SELECT nullif(datconnlimit, -1) FROM pg_database WHERE datname = current_database())) END`

// identityKey is the key of a connection's endpoint in its custom data.
const identityKey = "catbird identity"

// identity tracks which database the pools are connected to. The database of the newest connection counts as the
// current one.
type identity struct {
	current atomic.Uint64          // 0 before the first connection
	schema  atomic.Pointer[string] // nil before the first connection
	// writable is true if the newest connection could write.
	writable atomic.Bool
	allowed  atomic.Int64 // as the newest connection has read it

	mu       sync.Mutex // held while watchers run, so that no new connection is used before they return
	watchers map[*func(uint64)]bool
}

// endpoint describes the database that a connection reached when it was opened.
type endpoint struct {
	id       uint64
	schema   string
	readOnly bool
	allowed  int64
}

func identify(ctx context.Context, conn *pgx.Conn) (e endpoint, err error) {
	const sql = `SELECT (` + identitySQL + `), coalesce(current_schema(), ''), current_setting('transaction_read_only')::boolean, (` + allowedSQL + `)`
	var text string
	if err := conn.QueryRow(ctx, sql, pgx.QueryExecModeExec, int64(conn.PgConn().PID())).Scan(&text, &e.schema, &e.readOnly, &e.allowed); err != nil {
		return e, fmt.Errorf("identify the database: %w", err)
	}
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(text)) // never fails
	e.id = max(1, hash.Sum64())
	return e, nil
}

// read reads the identity of a new connection, and adopts it.
func (i *identity) read(ctx context.Context, conn *pgx.Conn) error {
	e, err := identify(ctx, conn)
	if err != nil {
		return err
	}
	conn.PgConn().CustomData()[identityKey] = e
	i.adopt(e)
	return nil
}

// adopt makes e the current database, and calls the watchers if it is another one.
func (i *identity) adopt(e endpoint) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.schema.Store(&e.schema)
	i.writable.Store(!e.readOnly)
	i.allowed.Store(e.allowed)
	if i.current.Swap(e.id) != e.id {
		for f := range i.watchers {
			(*f)(e.id)
		}
	}
}

// matches reports whether conn leads to the current database. A read-only connection does not match if the newest
// connection can write.
func (i *identity) matches(conn *pgx.Conn) bool {
	e, _ := conn.PgConn().CustomData()[identityKey].(endpoint)
	return e.id == i.current.Load() && (!e.readOnly || !i.writable.Load())
}

// Schema returns the schema of Catbird's tables, or "" before the identity is known. One database
// can hold several installations, each in its own schema. Watchers of the identity may call it.
func (s *Store) Schema() string {
	if schema := s.identity.schema.Load(); schema != nil {
		return *schema
	}
	return ""
}

// WatchIdentity calls f with the identity of the database as soon as it is known, and again when a
// new connection leads to another database, another server or a restarted one. Such a database may
// lack changes that were stored before. All nodes get the same identity, which is never 0.
//
// The store uses no new connection until f returns, so f must not block or call the store.
func (s *Store) WatchIdentity(f func(id uint64)) (stop func()) {
	i := &s.identity
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.watchers == nil {
		i.watchers = map[*func(uint64)]bool{}
	}
	i.watchers[&f] = true
	if id := i.current.Load(); id != 0 {
		f(id)
	}
	return func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		delete(i.watchers, &f)
	}
}
