package postgres

import (
	"cmp"
	"context"
	"crypto/rand"
	"strings"

	"github.com/jackc/pgx/v5"
)

// A process that is suspended while it sends a large statement keeps its row locks: the
// server waits for the rest, and neither statement_timeout nor
// idle_in_transaction_session_timeout applies. So the node that ends the session of such
// a process also terminates its connections. It finds them by their application_name,
// which is unique for each Store and stored with the session.

const (
	defaultApplicationName = "catbird"
	// maxApplicationName is the length to which the server truncates application_name.
	maxApplicationName = 63
)

// uniqueApplicationName returns name, truncated if necessary, with a random suffix.
func uniqueApplicationName(name string) string {
	name = cmp.Or(name, defaultApplicationName)
	// The server replaces anything but printable ASCII, and from version 16 on uses longer escape
	// sequences to do so.
	name = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, name)
	suffix := "-" + rand.Text()
	return name[:min(len(name), maxApplicationName-len(suffix))] + suffix
}

// terminateSQL terminates the connections that a process opened before its last session
// ended. It excludes the caller's own connections ($1), and those of processes that have
// another live session or have reconnected since. It can only terminate connections of
// roles of which the caller is a member, and returns NULL for the others. It returns false for a
// connection that has closed in the meantime.
const terminateSQL = `
SELECT CASE WHEN pg_has_role(a.usesysid, 'USAGE') THEN pg_terminate_backend(a.pid) END FROM pg_stat_activity a
JOIN (
	SELECT s.application_name, max(s.ended_at) AS ended_at FROM catbird_sessions s
	WHERE s.application_name <> $1 GROUP BY s.application_name HAVING bool_and(s.ended)
) s ON s.application_name = a.application_name
WHERE a.datname = current_database() AND (a.backend_start < s.ended_at) IS NOT FALSE`

// terminateEnded terminates the connections of processes whose sessions have ended. It is
// idempotent, and cleanup calls it too, because a node may crash between ending a session and this
// call. Errors are only logged, because the session has ended regardless.
func (s *Store) terminateEnded(ctx context.Context, p *pool) {
	var n, denied int
	err := s.queryRows(ctx, p, "terminate the connections of ended sessions", terminateSQL, []any{s.applicationName()},
		func() { n, denied = 0, 0 }, func(rows pgx.Rows) error {
			var terminated *bool
			err := rows.Scan(&terminated)
			if terminated == nil {
				denied++
			} else if *terminated {
				n++
			}
			return err
		})
	switch {
	case isUnavailable(err):
		s.log.DebugContext(ctx, "connections of ended sessions not terminated", "error", err)
	case err != nil:
		s.log.WarnContext(ctx, "connections of ended sessions not terminated: a stopped node may keep its row locks", "error", err)
	case denied > 0:
		s.log.WarnContext(ctx, "connections of ended sessions not terminated: all nodes must use the same role", "connections", denied)
	case n > 0:
		s.log.InfoContext(ctx, "terminated the connections of ended sessions", "connections", n)
	}
}

func (s *Store) applicationName() string {
	return s.base.ConnConfig.RuntimeParams["application_name"]
}

// transactionTimeout ends the transaction of a suspended process if there is no other
// node that ends its session. It is longer than any transaction: callers wait a few
// seconds for a change, and half a minute for DeleteExpired. Migrations and Integrity
// run without it.
const transactionTimeout = "60000"

// transactionTimeoutSQL sets transaction_timeout to $1 if the server has this setting,
// which was added in PostgreSQL 17. $2 limits it to the current transaction.
const transactionTimeoutSQL = `SELECT set_config(name, $1, $2) FROM pg_settings WHERE name = 'transaction_timeout'`
