package sqlite

import (
	"errors"

	"catbird/conversation"
	"catbird/persistence"
)

// checkBatch checks what a batch needs from rows outside its conversation. It returns
// [persistence.Appended] if the batch may be written.
func checkBatch(c *conn, wb *conversation.WriteBatch) (persistence.AppendOutcome, error) {
	if !wb.Refusable() {
		return persistence.Appended, nil
	}
	if outcome, err := checkKeyPackages(c, wb); err != nil || outcome != persistence.Appended {
		return outcome, err
	}
	for _, use := range wb.KeyPackageUses {
		if blocked, err := isBlocked(c, use.Owner, use.Caller); blocked || err != nil {
			return persistence.KeyPackageGone, err
		}
	}
	err := checkSuccessor(c, wb)
	if err == nil {
		err = checkDirect(c, wb)
	}
	if err == nil {
		err = checkInvitations(c, wb)
	}
	if err == nil {
		err = checkAttachments(c, wb)
	}
	if errors.As(err, &wb.Refusal) {
		return persistence.Refused, nil
	}
	return persistence.Appended, err
}

// checkSuccessor refuses a successor that is replaced or has another predecessor, and a plain
// successor of a protected conversation. The last link of a cycle would lead to a replaced
// conversation, so none can form.
func checkSuccessor(c *conn, wb *conversation.WriteBatch) error {
	if wb.ReplacedBy == "" {
		return nil
	}
	var taken, plain bool
	_, err := c.row(`SELECT s.catbird_replaced_by <> '' OR s.catbird_replaces NOT IN ('', c.id), c.catbird_protected AND NOT s.catbird_protected
		FROM conversations c, conversations s WHERE c.id = ?1 AND s.id = ?2`, wb.Convo, wb.ReplacedBy).found(&taken, &plain)
	switch {
	case taken:
		return conversation.ErrSuccessorTaken
	case plain:
		return conversation.ErrSuccessorPlain
	default:
		return err
	}
}
