package persistence

import (
	"cmp"
	"slices"
)

const (
	// PositionPage is the number of messages that [FindPositions] needs at a time.
	PositionPage = 1000
	// maxPositionDistance keeps the search for a position within the time of a request.
	maxPositionDistance = 1_000_000
)

// Unplaced is a member who has unread messages but no read position, because release 0.3 has stored none.
// Without it, every deletion would have to read the log back to the deleted message.
type Unplaced struct {
	Convo, DID string
	Unread     int64
	Read       int64 // the position is valid only while this count is unchanged
	LastSeq    int64 // the end of the log that Unread refers to
}

// Counted is a message that is in the unread counts.
type Counted struct {
	Seq    int64
	Sender string
}

// FindPositions calls save with the position of each member of one conversation. Unread messages are always the
// newest ones, so it reads the log from its end: page returns the next [PositionPage] messages before a seq.
func FindPositions(members []Unplaced, page func(before int64) ([]Counted, error), save func(m Unplaced, seq int64)) error {
	members = slices.DeleteFunc(members, func(m Unplaced) bool { return m.Unread > maxPositionDistance })
	if len(members) == 0 {
		return nil
	}
	slices.SortFunc(members, func(a, b Unplaced) int { return cmp.Compare(a.Unread, b.Unread) })
	var seen int64
	sent := map[string]int64{}
	for before, more := members[0].LastSeq+1, true; more && len(members) > 0; {
		messages, err := page(before)
		if err != nil {
			return err
		}
		for _, g := range messages {
			seen, before = seen+1, g.Seq
			sent[g.Sender]++
			for i := 0; i < len(members) && members[i].Unread <= seen; {
				if m := members[i]; m.Unread == seen-sent[m.DID] {
					save(m, g.Seq-1)
					members = slices.Delete(members, i, i+1)
				} else {
					i++
				}
			}
		}
		more = len(messages) == PositionPage
	}
	for _, m := range members { // their oldest unread messages have expired
		save(m, 0)
	}
	return nil
}
