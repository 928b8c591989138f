package postgres

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// minServerVersion is the oldest PostgreSQL that the store supports, as in server_version_num.
const minServerVersion = 140000

// legacyColumns are the columns that Catbird needs in the tables of the legacy server. A table of
// such a name that lacks one belongs to another application.
var legacyColumns = map[string][]string{
	"conversations":    {"id", "creator_did", "current_epoch", "created_at", "updated_at"},
	"members":          {"convo_id", "member_did", "joined_at", "left_at", "unread_count"},
	"messages":         {"id", "convo_id", "sender_did", "message_type", "epoch", "seq", "ciphertext", "created_at", "expires_at"},
	"welcome_messages": {"id", "convo_id", "recipient_did", "welcome_data", "key_package_hash", "created_at", "consumed", "consumed_at"},
}

// checkBeforeMigration returns a SetupError if migrations cannot succeed, or would change a table of
// another application. It changes nothing.
func checkBeforeMigration(ctx context.Context, db *sql.DB) error {
	if err := checkServer(ctx, db); err != nil {
		return err
	}
	for _, table := range slices.Sorted(maps.Keys(legacyColumns)) {
		if err := checkNoType(ctx, db, table); err != nil {
			return err
		}
		if err := checkLegacyTable(ctx, db, table); err != nil {
			return err
		}
	}
	return checkTransfer(ctx, db)
}

// serverSQL returns the version, the role, the schema in which migrations create tables, and whether
// the role lacks the privilege for the first migration.
const serverSQL = `
SELECT current_setting('server_version_num')::int, quote_ident(current_user), coalesce(quote_ident(current_schema()), ''),
	coalesce(to_regclass(@versions) IS NULL AND NOT has_schema_privilege(current_schema(), 'CREATE'), false)`

func checkServer(ctx context.Context, db *sql.DB) error {
	var version int
	var role, namespace string
	var cannotCreate bool
	err := db.QueryRowContext(ctx, serverSQL, pgx.NamedArgs{"versions": versionTable}).Scan(&version, &role, &namespace, &cannotCreate)
	switch {
	case err != nil:
		return err
	case version < minServerVersion:
		return &SetupError{
			Cause: fmt.Sprintf("PostgreSQL %d is too old", version/10000),
			Cure:  fmt.Sprintf("upgrade to version %d or newer", minServerVersion/10000),
		}
	case namespace == "":
		return &SetupError{
			Cause: fmt.Sprintf("role %s can use no schema of its search_path", role),
			Cure:  "run CREATE SCHEMA AUTHORIZATION " + role + ", or correct search_path",
		}
	case cannotCreate:
		return &SetupError{
			Cause: fmt.Sprintf("role %s may not create tables in schema %s", role, namespace),
			Cure:  fmt.Sprintf("run GRANT CREATE ON SCHEMA %s TO %s", namespace, role),
		}
	}
	return nil
}

// missingColumnsSQL returns the qualified name of a table and those of the columns that it lacks. It
// looks only at the current schema: otherwise the first migration creates the table there.
const missingColumnsSQL = `
SELECT format('%I.%I', n.nspname, c.relname), array_to_string(ARRAY(
	SELECT name FROM unnest(@columns::text[]) name
	WHERE NOT EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attname = name)), ', ')
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE n.nspname = current_schema() AND c.relname = @table`

func checkLegacyTable(ctx context.Context, db *sql.DB, table string) error {
	var name, missing string
	err := db.QueryRowContext(ctx, missingColumnsSQL, pgx.NamedArgs{"table": table, "columns": legacyColumns[table]}).Scan(&name, &missing)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil
	case err != nil:
		return fmt.Errorf("inspect %s: %w", table, err)
	case missing != "":
		return &SetupError{
			Cause: fmt.Sprintf("table %s belongs to another application (it lacks %s)", name, missing),
			Cure:  cureForeign,
		}
	}
	return nil
}

// foreignTypeSQL returns the qualified name of a type in the current schema, unless it is the row
// type of a table or a view.
const foreignTypeSQL = `
SELECT format('%I.%I', n.nspname, t.typname)
FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace LEFT JOIN pg_class c ON c.oid = t.typrelid
WHERE n.nspname = current_schema() AND t.typname = @table AND (c.oid IS NULL OR c.relkind = 'c')`

// checkNoType returns a SetupError if a type has the name of a table, which then cannot be created.
func checkNoType(ctx context.Context, db *sql.DB, table string) error {
	var name string
	err := db.QueryRowContext(ctx, foreignTypeSQL, pgx.NamedArgs{"table": table}).Scan(&name)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil
	case err != nil:
		return fmt.Errorf("inspect %s: %w", table, err)
	}
	return &SetupError{Cause: fmt.Sprintf("type %s belongs to another application, and Catbird needs its name for a table", name), Cure: cureForeign}
}

// missingPrivilegesSQL returns the role, and those of the store's tables and sequences on which it
// lacks a privilege.
const missingPrivilegesSQL = `
SELECT quote_ident(current_user), coalesce(array_agg(c.relname::text ORDER BY c.relname), '{}')
FROM pg_class c
WHERE c.relkind IN ('r', 'p', 'S') AND pg_table_is_visible(c.oid)
	AND (c.relname = ANY(@tables::text[]) OR c.relname LIKE 'catbird\_%' AND NOT starts_with(c.relname, @versions))
	AND CASE WHEN c.relkind = 'S' THEN NOT has_sequence_privilege(c.oid, 'USAGE, UPDATE')
		ELSE EXISTS (SELECT FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) p WHERE NOT has_table_privilege(c.oid, p)) END`

// checkPrivileges returns a SetupError if the role cannot read and write the migrated tables. That
// happens if another role has created or restored them.
func (s *Store) checkPrivileges(ctx context.Context, sch schema) error {
	tables := append(slices.Collect(maps.Keys(legacyColumns)), sch.keyPackages, sch.keyPackages+"_id_seq")
	var role string
	var denied []string
	err := s.queryRow(ctx, s.main, "check the privileges", reads, missingPrivilegesSQL,
		[]any{pgx.NamedArgs{"tables": tables, "versions": versionTable}}, func(row pgx.Row) error { return row.Scan(&role, &denied) })
	if err != nil || len(denied) == 0 {
		return err
	}
	return &SetupError{
		Cause: fmt.Sprintf("role %s lacks privileges on %s", role, strings.Join(denied, ", ")),
		Cure:  "make it the owner, or grant it SELECT, INSERT, UPDATE and DELETE on the tables and USAGE on the sequences",
	}
}
