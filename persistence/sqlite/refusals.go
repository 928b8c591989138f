package sqlite

import (
	"errors"
	"slices"

	"catbird/conversation"
	"catbird/persistence"
)

// checkBatch checks what a batch needs from the disk, and from rows outside its conversation. It
// returns [persistence.Appended] if the batch may be written.
func checkBatch(c *conn, wb *conversation.WriteBatch) (persistence.AppendOutcome, error) {
	if err := takeRoomFor(c, wb); errors.As(err, &wb.Refusal) {
		return persistence.Refused, nil
	} else if err != nil {
		return 0, err
	}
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

// takeRoomFor refuses a batch if the disk has no room for it. Leaving without a commit needs
// none, because an erasure depends on it.
func takeRoomFor(c *conn, wb *conversation.WriteBatch) error {
	joins := slices.ContainsFunc(wb.Members, func(m conversation.MemberChange) bool { return m.Joined })
	writes := slices.ContainsFunc(wb.Rows, func(r conversation.Row) bool { return len(r.Ciphertext) > 0 })
	if len(wb.Members) > 0 && !joins && !writes {
		return nil
	}
	_, size := wb.Size()
	return c.takeRoom(size)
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
