package postgres

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// schema describes the properties of the tables that the statements depend on.
type schema struct {
	columns map[string]map[string]string // by table: column to type
	// keyPackages is the table of key packages. legacyHash reports whether the legacy server
	// writes its hashes.
	keyPackages string
	legacyHash  bool
}

func (s schema) has(table, column string) bool { return s.columns[table][column] != "" }

func (s schema) hasText(table, column string) bool {
	t := s.columns[table][column]
	return t == "text" || strings.HasPrefix(t, "character varying")
}

// columnsSQL lists the columns of a table: name, type, and whether an insert must set
// it.
const columnsSQL = `
SELECT a.attname::text, format_type(a.atttypid, a.atttypmod), a.attnotnull AND NOT a.atthasdef AND a.attidentity = ''
FROM pg_attribute a
WHERE a.attrelid = to_regclass($1::text) AND a.attnum > 0 AND NOT a.attisdropped`

// inspect reads the schema of the database.
func (s *Store) inspect(ctx context.Context) (schema, error) {
	tables := []string{"conversations", "members", "messages", "welcome_messages", "key_packages"}
	sch := schema{}
	required := map[string][]string{}
	err := s.pipeline(ctx, s.main, "inspect the tables", reads, func(b *pgx.Batch) {
		sch.columns = map[string]map[string]string{}
		for _, table := range tables {
			columns := map[string]string{}
			sch.columns[table] = columns
			required[table] = nil
			b.Queue(columnsSQL, table).Query(eachRow(func(rows pgx.Rows) error {
				var name, typ string
				var isRequired bool
				if err := rows.Scan(&name, &typ, &isRequired); err != nil {
					return err
				}
				columns[name] = typ
				if isRequired {
					required[table] = append(required[table], name)
				}
				return nil
			}))
		}
	})
	if err != nil {
		return schema{}, err
	}
	sch.keyPackages = "catbird_key_packages"
	if isUsableKeyPackageTable(sch.columns["key_packages"], required["key_packages"]) {
		sch.keyPackages, sch.legacyHash = "key_packages", true
	}
	return sch, nil
}

// legacyKeyPackageColumns are the columns and types that a legacy key_packages table must have for
// Catbird to use it.
var legacyKeyPackageColumns = map[string][]string{
	"id":               {"integer", "bigint"},
	"did":              {"text"},
	"cipher_suite":     {"text"},
	"key_data":         {"bytea"},
	"key_package_hash": {"text"},
	"created_at":       {"timestamp with time zone"},
	"expires_at":       {"timestamp with time zone"},
	"consumed":         {"boolean"},
	"consumed_at":      {"timestamp with time zone"},
}

// isUsableKeyPackageTable reports whether a key_packages table has all columns that Catbird needs,
// and requires no others.
func isUsableKeyPackageTable(columns map[string]string, required []string) bool {
	for name, types := range legacyKeyPackageColumns {
		if !slices.Contains(types, columns[name]) {
			return false
		}
	}
	for _, name := range required {
		if _, ok := legacyKeyPackageColumns[name]; !ok || name == "consumed_at" || name == "id" {
			return false
		}
	}
	return true
}

// hasLegacyKeyPackageTable reports whether a database has a usable key_packages table. Migrations
// call it.
func hasLegacyKeyPackageTable(ctx context.Context, conn *sql.Conn) (bool, error) {
	rows, err := conn.QueryContext(ctx, columnsSQL, "key_packages")
	if err != nil {
		return false, err
	}
	defer rows.Close()
	columns, required := map[string]string{}, []string(nil)
	for rows.Next() {
		var name, typ string
		var isRequired bool
		if err := rows.Scan(&name, &typ, &isRequired); err != nil {
			return false, err
		}
		columns[name] = typ
		if isRequired {
			required = append(required, name)
		}
	}
	if err := rows.Err(); err != nil {
		return false, fmt.Errorf("inspect key_packages: %w", err)
	}
	return isUsableKeyPackageTable(columns, required), nil
}
