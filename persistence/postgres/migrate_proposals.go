package postgres

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// proposalsBatch is the number of messages that one statement of keepProposals reads.
	proposalsBatch = 5000
	// proposalsJob names the row of catbird_jobs in which keepProposals saves its position, which is the last expiry
	// time that it has processed.
	proposalsJob = "keep proposals"

	// expiringMessagesSQL returns the next batch of messages, ordered by expiry. The batch includes every message that
	// shares its last expiry time, so the next batch can start after that time.
	expiringMessagesSQL = `
SELECT id, expires_at, CASE WHEN catbird_v IS NOT NULL AND ` + mlsPrefix + ` THEN substring(ciphertext from 1 for 4096) END
FROM messages WHERE expires_at IS NOT NULL AND message_type = 'app' AND expires_at > $1 AND expires_at < $2
ORDER BY expires_at FETCH FIRST ($3::int) ROWS WITH TIES`

	// keepProposalsSQL skips the proposals of an epoch whose closing commit is already deleted.
	keepProposalsSQL = `
UPDATE messages p SET expires_at = $2 WHERE p.id = ANY($1::text[]) AND (
	p.epoch >= (SELECT c.current_epoch FROM conversations c WHERE c.id = p.convo_id)
	OR (SELECT true FROM messages g WHERE g.convo_id = p.convo_id AND g.catbird_v IS NOT NULL AND g.message_type = 'commit' AND g.epoch = p.epoch + 1))`
)

// keepProposals makes proposals expire with their commit. Releases 0.1 and 0.2 stored them with the expiry of a
// message. It works in batches, which block neither requests nor a vacuum, and continues after an interruption.
func keepProposals(ctx context.Context, db *sql.DB) error {
	after := persistence.TombstoneExpiry
	err := db.QueryRowContext(ctx, `SELECT position::timestamptz FROM catbird_jobs WHERE name = $1`, proposalsJob).Scan(&after)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return fmt.Errorf("find the next proposals: %w", err)
	}
	for {
		proposals, last, read, err := findProposals(ctx, db, after)
		if err == nil && len(proposals) > 0 {
			_, err = db.ExecContext(ctx, keepProposalsSQL, proposals, conversation.ExpiresWithCommit)
		}
		if err != nil {
			return fmt.Errorf("keep proposals: %w", err)
		}
		if read < proposalsBatch {
			_, err := db.ExecContext(ctx, `DELETE FROM catbird_jobs WHERE name = $1`, proposalsJob)
			return err
		}
		after = last
		if _, err := db.ExecContext(ctx, saveJobSQL, pgx.NamedArgs{"job": proposalsJob, "position": after.UTC().Format(time.RFC3339Nano)}); err != nil {
			return fmt.Errorf("save the position among the proposals: %w", err)
		}
	}
}

// findProposals reads the next batch of messages. It returns the IDs of the proposals among them, the last expiry time
// in the batch, and the number of messages that it has read.
func findProposals(ctx context.Context, db *sql.DB, after time.Time) (ids []string, last time.Time, read int, err error) {
	rows, err := db.QueryContext(ctx, expiringMessagesSQL, after, conversation.ExpiresWithCommit, proposalsBatch)
	if err != nil {
		return nil, last, 0, err
	}
	defer rows.Close()
	for ; err == nil && rows.Next(); read++ {
		var id string
		var prefix []byte
		if err = rows.Scan(&id, &last, &prefix); conversation.IsProposal(prefix) {
			ids = append(ids, id)
		}
	}
	return ids, last, read, errors.Join(err, rows.Err())
}
