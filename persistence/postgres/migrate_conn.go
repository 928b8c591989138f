package postgres

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// A statement that waits for a lock on a table blocks all later statements that conflict with that
// lock. An ALTER TABLE behind pg_dump would stop all requests until the dump ends. So each statement
// of a migration waits only briefly, and is repeated after a pause in which requests proceed.
const (
	migrationLockTimeout = 100 * time.Millisecond
	minMigrationPause    = 250 * time.Millisecond
	maxMigrationPause    = 4 * time.Second
)

// openMigrationDB returns the connections on which migrations run. The caller closes them.
func (s *Store) openMigrationDB() *sql.DB {
	values := s.cfg.poolSettings(s.applicationName())
	for _, name := range []string{"statement_timeout", "idle_in_transaction_session_timeout", "transaction_timeout"} {
		values[name] = "0"
	}
	delete(values, "enable_seqscan")
	db := sql.OpenDB(migrationConnector{Connector: stdlib.GetConnector(*s.base.ConnConfig.Copy()), store: s, settings: values})
	db.SetMaxOpenConns(2) // one holds the lock
	return db
}

// migrationConnector opens migrationConns.
type migrationConnector struct {
	driver.Connector
	store    *Store
	settings settings
}

func (c migrationConnector) Connect(ctx context.Context) (driver.Conn, error) {
	opened, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	conn, ok := opened.(*stdlib.Conn)
	if !ok {
		err = fmt.Errorf("unexpected connection of type %T", opened)
	} else {
		err = c.store.setUp(ctx, conn.Conn(), c.settings)
	}
	if err != nil {
		_ = opened.Close() // err is the cause
		return nil, err
	}
	return migrationConn{pgxConn: conn, log: c.store.log}, nil
}

// pgxConn names the embedded field, which would otherwise hide the method Conn.
type pgxConn = stdlib.Conn

// migrationConn is a connection whose statements never keep requests waiting for long.
type migrationConn struct {
	*pgxConn
	log *slog.Logger
}

// ExecContext repeats a statement until it gets its locks or ctx is done. In a transaction it makes
// one attempt, and the caller of Migrate repeats the migration.
func (c migrationConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	timeout := milliseconds(migrationLockTimeout)
	if strings.Contains(query, "INDEX CONCURRENTLY") { // waits for older transactions, and blocks no request
		timeout = "0"
	}
	for attempt, pause := 0, minMigrationPause; ; attempt, pause = attempt+1, min(2*pause, maxMigrationPause) {
		// Migrations set and reset lock_timeout themselves, so it is set for each statement.
		if _, err := c.Conn().Exec(ctx, "SET lock_timeout = "+timeout); err != nil {
			return nil, err
		}
		result, err := c.pgxConn.ExecContext(ctx, query, args)
		if codeOf(err) != lockTimeout || c.Conn().PgConn().TxStatus() != 'I' {
			return result, err
		}
		table := lockedTable(query)
		if attempt%int(time.Minute/maxMigrationPause) == 0 {
			c.log.WarnContext(ctx, "the migration waits for a transaction that uses a table, such as pg_dump", "table", table)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
		if err := interruptAutovacuum(ctx, c.Conn(), table); err != nil {
			return nil, err
		}
	}
}

var lockedTablePattern = regexp.MustCompile(`(?:ALTER TABLE|(?:TRIGGER|INDEX) .* ON) (\w+)`)

// lockedTable returns the table that a statement of a migration changes, or "".
func lockedTable(query string) string {
	if match := lockedTablePattern.FindStringSubmatch(query); match != nil {
		return match[1]
	}
	return ""
}

// interruptAutovacuum ends an autovacuum of table, which can take hours. Autovacuum yields only to a
// statement that has waited for deadlock_timeout, one second by default. The lock that this function
// waits for conflicts with no request.
func interruptAutovacuum(ctx context.Context, conn *pgx.Conn, table string) error {
	if table == "" {
		return nil
	}
	_, err := conn.Exec(ctx, "SET LOCAL lock_timeout = '5s'; LOCK TABLE "+table+" IN SHARE UPDATE EXCLUSIVE MODE")
	if codeOf(err) == lockTimeout { // the next attempt waits again
		return nil
	}
	return err
}
