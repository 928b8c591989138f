package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
)

const (
	versionSQL = `SELECT coalesce((SELECT version FROM catbird_versions WHERE name = @table), 0)`
)

func (s *Store) versionOf(ctx context.Context, operation, table string) (version int64, err error) {
	err = s.queryRow(ctx, s.main, operation, reads, versionSQL, []any{pgx.NamedArgs{"table": table}}, func(row pgx.Row) error { return row.Scan(&version) })
	return version, err
}
