package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	hasUploadsSQL = `SELECT to_regclass('catbird_report_files') IS NOT NULL FROM pg_class WHERE oid = to_regclass('catbird_uploads')`

	listUploadsSQL = `
SELECT id, convo_id, size, sha256, confirmed, created_at FROM catbird_uploads u
WHERE id >= @from AND NOT deleted AND expires_at > now() {and} ORDER BY id LIMIT @limit`

	// survivesErasureSQL leaves out what an unfinished erasure will delete.
	survivesErasureSQL = `AND ((SELECT true FROM catbird_erasures e WHERE e.account = u.account) IS NULL
	OR (SELECT true FROM catbird_report_files f WHERE f.account = u.account AND f.upload_id = u.id LIMIT 1))`
)

// ListUploads returns a page of the live uploads. After [Store.PrepareReadOnly], the tables may not exist.
func (s *Store) ListUploads(ctx context.Context, from string, limit int) ([]persistence.ListedUpload, error) {
	tables, err := selectAll[struct{ Migrated bool }](ctx, s, "list uploads", reads, hasUploadsSQL)
	if len(tables) == 0 {
		return nil, err
	}
	and := ""
	if tables[0].Migrated {
		and = survivesErasureSQL
	}
	return selectAll[persistence.ListedUpload](ctx, s, "list uploads", reads, fill(listUploadsSQL, "and", and), pgx.NamedArgs{"from": from, "limit": limit})
}
