package postgres

import (
	"context"
	"database/sql"
)

// checkTransfer returns a SetupError if package transfer has begun to fill the database, and has
// not verified the copy yet.
func checkTransfer(ctx context.Context, db *sql.DB) error {
	var begun, unfinished bool
	if err := db.QueryRowContext(ctx, `SELECT to_regclass('catbird_transfer') IS NOT NULL`).Scan(&begun); err != nil || !begun {
		return err
	}
	err := db.QueryRowContext(ctx, `SELECT EXISTS (SELECT FROM catbird_transfer WHERE finished_at IS NULL)`).Scan(&unfinished)
	if err != nil || !unfinished {
		return err
	}
	return &SetupError{
		Cause: "the transfer from the embedded database has not finished",
		Cure:  "wait for catbird-server transfer, or run it again",
	}
}
