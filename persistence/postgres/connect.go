package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
)

// settings are the run-time parameters of a connection, by name. They are set with a statement,
// because PgBouncer refuses most of them in the startup message.
type settings map[string]string

// poolSettings returns the settings of the connections that serve requests.
func (c Config) poolSettings(applicationName string) settings {
	return settings{
		"application_name":                    applicationName, // a pooler may have changed it
		"timezone":                            "UTC",
		"default_transaction_isolation":       "read committed",
		"synchronous_commit":                  "on",
		"idle_in_transaction_session_timeout": milliseconds(idleTimeout),
		"statement_timeout":                   milliseconds(c.StatementTimeout),
		"lock_timeout":                        milliseconds(c.LockTimeout),
		"transaction_timeout":                 transactionTimeout,
		// If a client is cut off while its statements are still being sent, it holds its locks
		// until the server notices.
		"tcp_keepalives_idle":     "5",
		"tcp_keepalives_interval": "2",
		"tcp_keepalives_count":    "3",
		// Every statement finds its rows by key. A plan that was made while a table was small
		// must not scan the table when it is large, and planning or compiling for each call
		// costs more than it saves.
		"enable_seqscan":  "off",
		"plan_cache_mode": "force_generic_plan",
		"jit":             "off",
	}
}

func milliseconds(d time.Duration) string {
	return strconv.FormatInt(max(1, d.Milliseconds()), 10)
}

// applySettingsSQL skips transaction_timeout before PostgreSQL 17, which added it.
const applySettingsSQL = `
SELECT set_config(s.name, s.value, false) FROM unnest(@names::text[], @values::text[]) s (name, value)
WHERE s.name <> 'transaction_timeout' OR current_setting('transaction_timeout', true) IS NOT NULL`

func (s settings) apply(ctx context.Context, conn *pgx.Conn) error {
	names := slices.Sorted(maps.Keys(s))
	values := make([]string, len(names))
	for i, name := range names {
		values[i] = s[name]
	}
	if _, err := conn.Exec(ctx, applySettingsSQL, pgx.QueryExecModeExec, pgx.NamedArgs{"names": names, "values": values}); err != nil {
		return fmt.Errorf("apply the settings of a connection: %w", err)
	}
	return nil
}

// setUp prepares a new connection. The store's first connection checks the pooler before it changes
// any setting, because in the wrong mode other applications would inherit the settings.
func (s *Store) setUp(ctx context.Context, conn *pgx.Conn, values settings) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ConnectTimeout)
	defer cancel()
	var err error
	if !s.poolerChecked.Load() {
		err = s.adaptToPooler(ctx, conn)
	}
	if err == nil {
		err = values.apply(ctx, conn)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		// The caller has usually stopped waiting and does not receive the error.
		s.log.WarnContext(ctx, "a new database connection does not respond: if there is a pooler, raise its pool size (PgBouncer: default_pool_size)",
			"waited", s.cfg.ConnectTimeout)
		s.rejections.Record(rejectedPooler, err)
		s.main.p.Reset() // its idle connections may be what the other pools are waiting for
	}
	return err
}

// Behind a pooler, the default pools have these sizes, so that three nodes fit into the 20
// connections that PgBouncer allows by default.
const pooledJournal, pooledMain = 2, 3

// adaptToPooler checks the pooler, if there is one, and limits the default pools.
func (s *Store) adaptToPooler(ctx context.Context, conn *pgx.Conn) error {
	own, err := backendPID(ctx, conn)
	if err != nil {
		return err
	}
	if own != conn.PgConn().PID() { // a pooler announces a PID that it has made up
		if err = checkPooler(ctx, conn, own); err != nil {
			return err
		}
		if s.cfg.MaxConnections == defaultConnections {
			s.journal.limit(pooledJournal)
			s.main.limit(pooledMain)
		}
	}
	s.poolerChecked.Store(true)
	return nil
}

var errSharedConnections = &SetupError{
	Cause: "the connection pooler is in transaction or statement mode",
	Cure:  "set pool_mode = session for this database, or connect to PostgreSQL directly",
}

// poolerRounds is how often checkPooler compares server processes. The first round finds an idle
// pooler out. The others allow for traffic that takes a process away between two statements.
const poolerRounds = 10

// checkPooler returns errSharedConnections unless conn keeps its server process, own. Settings,
// prepared statements and advisory locks all belong to that process.
//
// A pooler that shares processes either reuses the one that became free last, and gives the process
// of conn to a second connection, or takes turns, and gives conn another process.
func checkPooler(ctx context.Context, conn *pgx.Conn, own uint32) (err error) {
	other, err := pgx.ConnectConfig(ctx, conn.Config())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, other.Close(ctx)) }()
	for range poolerRounds {
		for _, c := range []*pgx.Conn{other, conn, conn} {
			pid, err := backendPID(ctx, c)
			if err != nil {
				return err
			}
			if (pid == own) != (c == conn) {
				return errSharedConnections
			}
		}
	}
	return nil
}

// backendPID returns the ID of the server process that runs a statement of conn.
func backendPID(ctx context.Context, conn *pgx.Conn) (pid uint32, err error) {
	if err := conn.QueryRow(ctx, "SELECT pg_backend_pid()", pgx.QueryExecModeExec).Scan(&pid); err != nil {
		return 0, fmt.Errorf("identify the server process: %w", err)
	}
	return pid, nil
}
