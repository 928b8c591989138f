package sqlite

import (
	"catbird/conversation"
)

// selectLiveDirect returns the live direct conversation of the pair ?1.
const selectLiveDirect = `
	SELECT c.id FROM conversations c WHERE c.catbird_direct = ?1 AND c.catbird_replaced_by = ''
		AND (SELECT count(*) FROM members m WHERE m.convo_id = c.id AND m.left_at IS NULL) >= 2`

// checkDirect refuses a batch that completes a direct conversation if its pair has a live one.
func checkDirect(c *conn, wb *conversation.WriteBatch) error {
	if wb.Completes == "" {
		return nil
	}
	exists, err := c.row(selectLiveDirect, string(wb.Completes)).found(new(string))
	if exists {
		return conversation.ErrDirectExists
	}
	return err
}
