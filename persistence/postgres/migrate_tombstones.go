package postgres

import (
	"context"
	"database/sql"
	"fmt"
)

// tombstoneColumns are described in docs/schema.md.
var tombstoneColumns = []string{
	`ALTER TABLE messages
		ADD COLUMN IF NOT EXISTS catbird_silent     boolean,
		ADD COLUMN IF NOT EXISTS catbird_kept_until timestamptz,
		ADD COLUMN IF NOT EXISTS catbird_digest     bytea,
		ADD COLUMN IF NOT EXISTS catbird_report_tag bytea`,
	`ALTER TABLE conversations
		ADD COLUMN IF NOT EXISTS catbird_silent_seq bigint,
		ADD COLUMN IF NOT EXISTS catbird_silent_at  timestamptz`,
}

// tombstoneIndexes have no entries for ordinary messages.
var tombstoneIndexes = []index{
	{name: "catbird_messages_kept", table: "messages", definition: `(catbird_kept_until) WHERE catbird_kept_until IS NOT NULL AND catbird_silent`},
	{name: "catbird_messages_disappearing", table: "messages", definition: `(convo_id, expires_at) WHERE catbird_kept_until IS NOT NULL AND catbird_silent IS NULL`},
}

// addTombstones prepares the log for silent, disappearing and deleted messages.
func addTombstones(ctx context.Context, db *sql.DB) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // it only returns the connection to the pool
	for _, statement := range tombstoneColumns {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("add the columns of tombstones: %w", err)
		}
	}
	for _, i := range tombstoneIndexes {
		if err := i.build(ctx, conn); err != nil {
			return fmt.Errorf("build index %s: %w", i.name, err)
		}
	}
	return nil
}
