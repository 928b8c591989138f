package sqlite

import (
	"context"
	"database/sql"

	"catbird/persistence"
)

const (
	unexpiredUploads = `SELECT id, convo_id, size, sha256, confirmed, created_at FROM catbird_uploads u
	WHERE id >= @from AND NOT deleted AND expires_at > @now`

	listUnexpiredUploads = unexpiredUploads + ` ORDER BY id LIMIT @limit`

	// listUploads leaves out what an unfinished erasure will delete.
	listUploads = unexpiredUploads + ` AND (NOT EXISTS (SELECT 1 FROM catbird_erasures e WHERE e.account = u.account)
		OR EXISTS (SELECT 1 FROM catbird_report_files f WHERE f.account = u.account AND f.upload_id = u.id)) ORDER BY id LIMIT @limit`
)

// ListUploads returns a page of the live uploads.
func (s *Store) ListUploads(ctx context.Context, from string, limit int) (out []persistence.ListedUpload, err error) {
	err = s.query(ctx, "list uploads", func(c *conn) error {
		out, err = selectUploads(c, from, limit)
		return err
	})
	return out, err
}

// selectUploads also reads a database that has not been migrated.
func selectUploads(c *conn, from string, limit int) (out []persistence.ListedUpload, err error) {
	if found, err := hasTable(c, "catbird_uploads"); !found {
		return nil, err
	}
	statement := listUploads
	if migrated, err := hasTable(c, "catbird_report_files"); err != nil {
		return nil, err
	} else if !migrated {
		statement = listUnexpiredUploads
	}
	err = c.eachRow(func(rows *sql.Rows) error {
		var u persistence.ListedUpload
		var created int64
		err := rows.Scan(&u.ID, &u.Convo, &u.Size, &u.SHA256, &u.Confirmed, &created)
		u.CreatedAt = fromMicros(created)
		out = append(out, u)
		return err
	}, statement, sql.Named("from", from), sql.Named("limit", limit), namedNow())
	return out, err
}

func hasTable(c *conn, name string) (bool, error) {
	return c.row(`SELECT name FROM main.sqlite_schema WHERE type = 'table' AND name = ?1`, name).found(&name)
}
