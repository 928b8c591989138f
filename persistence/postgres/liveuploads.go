package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	hasUploadsSQL = `SELECT FROM pg_class WHERE oid = to_regclass('catbird_uploads')`

	listUploadsSQL = `
SELECT id, convo_id, size, sha256, confirmed, created_at FROM catbird_uploads
WHERE id >= @from AND NOT deleted AND expires_at > now() ORDER BY id LIMIT @limit`
)

// ListUploads returns a page of the live uploads. After [Store.PrepareReadOnly], the table may not exist.
func (s *Store) ListUploads(ctx context.Context, from string, limit int) ([]persistence.ListedUpload, error) {
	if tables, err := selectAll[struct{}](ctx, s, "list uploads", reads, hasUploadsSQL); len(tables) == 0 {
		return nil, err
	}
	return selectAll[persistence.ListedUpload](ctx, s, "list uploads", reads, listUploadsSQL, pgx.NamedArgs{"from": from, "limit": limit})
}
