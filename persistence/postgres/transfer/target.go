package transfer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const connectTimeout = 10 * time.Second

func connect(ctx context.Context, url string) (*pgx.Conn, error) {
	cfg, err := pgxpool.ParseConfig(url) // accepts the same options as a node
	if err != nil {
		return nil, fmt.Errorf("parse the database URL: %w", err) // pgx omits the password
	}
	cfg.ConnConfig.ConnectTimeout = cmp.Or(cfg.ConnConfig.ConnectTimeout, connectTimeout)
	return pgx.ConnectConfig(ctx, cfg.ConnConfig)
}

// settingsSQL overrides the defaults of the role. Verifying a large table is one long statement.
// The transaction of a process whose machine has failed must not keep its locks.
const settingsSQL = `
SET LOCAL statement_timeout = 0;
SET LOCAL lock_timeout = '2min';
SET LOCAL idle_in_transaction_session_timeout = '1min';
SET LOCAL synchronous_commit = on`

func (r *run) transaction(ctx context.Context, f func(pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, r.target, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, settingsSQL); err != nil {
			return err
		}
		return f(tx)
	})
}

// attempt is the record of an earlier transfer.
type attempt struct {
	source   string // its fingerprint, or "" until it has been read
	finished bool
}

// visibleTablesSQL lists the tables of the current schema, except those of extensions. A node would
// also use the legacy server's key_packages from another schema in the search path.
const visibleTablesSQL = `
SELECT c.relname::text FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p') AND pg_table_is_visible(c.oid) AND (n.nspname = current_schema() OR c.relname = 'key_packages')
	AND NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype = 'e')
ORDER BY 1`

// inspectTarget returns the record of an earlier transfer. If there is none, the target must be
// empty. It changes nothing, so that a wrong URL does no harm.
func (r *run) inspectTarget(ctx context.Context) (earlier *attempt, err error) {
	err = r.transaction(ctx, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, visibleTablesSQL) // CollectRows returns the error
		names, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			return err
		}
		if !slices.Contains(names, "catbird_transfer") {
			return requireEmpty(ctx, tx, names)
		}
		earlier = &attempt{} // FOR SHARE waits for a killed process whose last commit is in progress
		return tx.QueryRow(ctx, `SELECT source, finished_at IS NOT NULL FROM catbird_transfer FOR SHARE`).Scan(&earlier.source, &earlier.finished)
	})
	return earlier, err
}

// requireEmpty accepts only the tables that migrations create, without conversations or other rows.
func requireEmpty(ctx context.Context, tx pgx.Tx, names []string) error {
	for _, name := range names {
		if !slices.Contains(tableNames(), name) {
			if strings.HasPrefix(name, "catbird_") { // such as the list of migrations
				continue
			}
			return fmt.Errorf("%w: it has the table %q of another application: %s", ErrTargetNotEmpty, name, useNewDatabase)
		}
		var used bool
		if err := tx.QueryRow(ctx, "SELECT EXISTS (SELECT FROM "+name+")").Scan(&used); err != nil {
			return err
		}
		if used && name != stampKeyTable {
			return fmt.Errorf("%w: the table %s has rows: %s", ErrTargetNotEmpty, name, useNewDatabase)
		}
	}
	return nil
}

func tableNames() (names []string) {
	for _, t := range tables {
		names = append(names, t.name)
	}
	return names
}

// beginSQL closes the target to nodes.
const beginSQL = `
CREATE TABLE catbird_transfer (
	source      text PRIMARY KEY,
	started_at  timestamptz NOT NULL DEFAULT now(),
	finished_at timestamptz
);
INSERT INTO catbird_transfer (source) VALUES ('');
DELETE FROM ` + stampKeyTable

// begin migrates the target and closes it to nodes.
func (r *run) begin(ctx context.Context) error {
	if err := r.migrateTarget(ctx); err != nil {
		return err
	}
	return r.transaction(ctx, func(tx pgx.Tx) error {
		// A node may have started since inspectTarget.
		if _, err := tx.Exec(ctx, `LOCK TABLE catbird_sessions`); err != nil {
			return err
		}
		if err := requireEmpty(ctx, tx, tableNames()); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, beginSQL)
		return err
	})
}

// recordSource reserves the target for the source, unless another transfer has been faster.
func (r *run) recordSource(ctx context.Context) error {
	return r.transaction(ctx, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, `UPDATE catbird_transfer SET source = @source WHERE source IN ('', @source)`, pgx.NamedArgs{"source": fingerprint(r.sums)})
		if err == nil && tag.RowsAffected() == 0 {
			return fmt.Errorf("%w: %s", ErrSourceChanged, useNewDatabase)
		}
		return err
	})
}

const finishSQL = `UPDATE catbird_transfer SET finished_at = now()`

// removalsSinceSQL gives the copied removals the start of their record, which is the time of a migration.
const removalsSinceSQL = `UPDATE catbird_goose_version SET tstamp = @since::timestamptz WHERE version_id = 14`

// finish moves the sequences past the copied ids, collects the statistics for the query planner,
// and opens the target to nodes.
func (r *run) finish(ctx context.Context) error {
	since, err := r.source.RemovalsSince(ctx)
	if err != nil {
		return err
	}
	var script strings.Builder
	for _, t := range tables {
		if t.serial {
			fmt.Fprintf(&script, "SELECT setval(pg_get_serial_sequence('%[1]s', 'id'), max(id)) FROM %[1]s;\n", t.name)
		}
		fmt.Fprintf(&script, "ANALYZE %s;\n", t.name)
	}
	return r.transaction(ctx, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, script.String()+finishSQL); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, removalsSinceSQL, pgx.NamedArgs{"since": since})
		return err
	})
}
