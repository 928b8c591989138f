package sqlite

import (
	"context"
	"database/sql"
	"errors"

	"catbird/conversation"
)

// expiringMessages skips tombstones, and the messages of an epoch whose closing commit is already deleted.
const expiringMessages = `SELECT m.id, substr(m.ciphertext, 1, 4096) FROM messages m CROSS JOIN conversations c ON c.id = m.convo_id
	WHERE m.message_type = 'app' AND m.expires_at BETWEEN 1 AND ?1 - 1 AND (m.epoch >= c.current_epoch
		OR EXISTS (SELECT 1 FROM messages WHERE convo_id = c.id AND message_type = 'commit' AND epoch = m.epoch + 1))`

// keepProposals makes proposals expire with their commit. Releases 0.1 and 0.2 stored them with the expiry of a message.
func keepProposals(ctx context.Context, tx *sql.Tx) error {
	expiry := micros(conversation.ExpiresWithCommit)
	rows, err := tx.QueryContext(ctx, expiringMessages, expiry)
	if err != nil {
		return err
	}
	defer rows.Close()
	var proposals []string
	for err == nil && rows.Next() {
		var id string
		var prefix []byte
		if err = rows.Scan(&id, &prefix); conversation.IsProposal(prefix) {
			proposals = append(proposals, id)
		}
	}
	if err := errors.Join(err, rows.Err()); err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, `UPDATE messages SET expires_at = ?1 WHERE id IN (SELECT value FROM json_each(?2))`, expiry, jsonList(proposals))
	return err
}
