package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// ErrNoTables means that no server has created tables in the database.
var ErrNoTables = errors.New("the database holds no conversations: no server has used it yet")

// addedColumns are the columns that migrations add to the legacy tables and that read-only
// statements use.
var addedColumns = map[string]map[string]string{
	"conversations": {
		"catbird_seq": "bigint", "catbird_fence": "bigint", "catbird_claim": "text", "catbird_mls": "boolean",
		"catbird_folded_seq": "bigint", "catbird_messages": "bigint", "catbird_legacy_rows": "boolean", "catbird_trimmed_seq": "bigint", "catbird_last_activity": "timestamptz",
		"catbird_last_message_at": "timestamptz", "catbird_cipher_suite": "text", "catbird_name": "text", "catbird_description": "text",
		"catbird_silent_seq": "bigint", "catbird_silent_at": "timestamptz",
	},
	"members": {
		"catbird_counted_seq": "bigint", "catbird_left_seq": "bigint", "catbird_own": "bigint", "catbird_read": "bigint",
		"catbird_read_seq": "bigint", "catbird_read_count": "bigint",
	},
	"messages": {
		"catbird_v": "smallint", "catbird_embed_type": "text", "catbird_embed_uri": "text", "catbird_client_id": "text",
		"catbird_silent": "boolean", "catbird_kept_until": "timestamptz", "catbird_digest": "bytea", "catbird_report_tag": "bytea",
	},
}

// PrepareReadOnly prepares the store for reading, like [Store.Prepare], but without changing the
// database. If the tables lack columns of this version, each connection gets temporary views that
// add them as NULL. Only methods that read may be called afterward, until [Store.Prepare].
func (s *Store) PrepareReadOnly(ctx context.Context) error {
	ctx = beforePrepared(ctx)
	sch, err := s.inspect(ctx)
	if err != nil {
		return asSetupError(err)
	}
	var views []string
	for _, table := range slices.Sorted(maps.Keys(addedColumns)) {
		if len(sch.columns[table]) == 0 {
			return ErrNoTables
		}
		view, err := s.viewFor(ctx, sch, table)
		if err != nil {
			return err
		}
		if view != "" {
			views = append(views, view)
		}
	}
	if len(views) > 0 {
		s.main.views.Store(&views)
	}
	s.statements.Store(newStatements(sch, s.cfg.LegacyServer))
	return nil
}

// viewFor returns the statement that creates a view of table with the missing columns, or "" if
// there are none.
func (s *Store) viewFor(ctx context.Context, sch schema, table string) (view string, err error) {
	var missing strings.Builder
	for _, column := range slices.Sorted(maps.Keys(addedColumns[table])) {
		if !sch.has(table, column) {
			fmt.Fprintf(&missing, ", NULL::%s AS %s", addedColumns[table][column], column)
		}
	}
	if missing.Len() == 0 {
		return "", nil
	}
	var name string
	err = s.queryRow(ctx, s.main, "inspect the tables", reads,
		`SELECT format('%I.%I', n.nspname, c.relname) FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = to_regclass($1)`,
		[]any{table}, func(r pgx.Row) error { return r.Scan(&name) })
	if err != nil {
		return "", err
	}
	// The columns are listed, because a migration may add the missing ones before a connection creates the view.
	var present []string
	for _, column := range slices.Sorted(maps.Keys(sch.columns[table])) {
		present = append(present, pgx.Identifier{column}.Sanitize())
	}
	return fmt.Sprintf("CREATE TEMP VIEW %s AS SELECT %s%s FROM %s", table, strings.Join(present, ", "), missing.String(), name), nil
}

// dropViews closes the connections on which views hide the tables.
func (p *pool) dropViews() {
	if p.views.Swap(nil) != nil {
		p.p.Reset()
	}
}

// viewsCreated marks a connection that has the views.
const viewsCreated = "catbird views"

// createViews creates views that only conn can see.
func createViews(ctx context.Context, conn *pgx.Conn, views []string) error {
	data := conn.PgConn().CustomData()
	if data[viewsCreated] != nil {
		return nil
	}
	for _, view := range views {
		if _, err := conn.Exec(ctx, view); err != nil {
			return fmt.Errorf("create a view of the tables: %w", err)
		}
	}
	data[viewsCreated] = true
	return nil
}
