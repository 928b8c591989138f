package persistence

import "slices"

// Roster is the list of a conversation's active members, in the order in which they joined.
type Roster struct {
	Epoch     int64
	Creator   string
	Protected bool
	Admins    []string // as listed in the extension of a protected conversation
	Direct    bool
	Members   []RosterMember
	// Cursor lets a later call return only what has changed.
	Cursor string
	// Partial is true if Members has only those who have changed, the caller, the creator and the
	// listed admins. That is enough to determine the admins. Removed are those who have left.
	Partial bool
	Removed []string
}

// RosterMember is an active member with its consent.
type RosterMember struct {
	MemberView
	Invited bool
	// BlocksCaller is true if the member's block of the caller's account hides the invitation.
	BlocksCaller bool
	// Changed is true if the member or its devices may differ from those at the cursor, or there was no cursor.
	Changed bool
}

// RosterRow is a current or former member as a store reads it. DID is "" if its row was deleted.
type RosterRow struct {
	RosterMember
	Left bool
	Seq  int64 // at which it has joined, or left
}

// SetMembers makes r the whole list.
func (r *Roster) SetMembers(rows []RosterRow) {
	for i := range rows {
		r.Members = append(r.Members, rows[i].RosterMember)
	}
}

// SetChanges makes r a partial list. rows must include the caller. It returns false, and leaves r as it is,
// if the caller needs the whole list.
func (r *Roster) SetChanges(caller string, rows []RosterRow) bool {
	joinedSeq := rows[slices.IndexFunc(rows, func(m RosterRow) bool { return m.DID == caller })].Seq
	var members []RosterMember
	var removed []string
	hasAdmin := false
	for i := range rows {
		switch m := &rows[i]; {
		case m.DID != "" && !m.Left:
			members = append(members, m.RosterMember)
			hasAdmin = hasAdmin || slices.Contains(r.Admins, m.DID) || m.DID == r.Creator && !m.Invited
		case !m.Changed:
		case m.DID == "" || m.Seq < joinedSeq: // a forged cursor must not reveal who has left before the caller joined
			return false
		default:
			removed = append(removed, m.DID)
		}
	}
	if hasAdmin { // otherwise the successor can be any member
		r.Members, r.Removed, r.Partial = members, removed, true
	}
	return hasAdmin
}
