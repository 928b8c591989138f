package conversation

import "strings"

// Pair names the two accounts of a direct conversation: their sorted DIDs, separated by a space.
// It is "" for any other conversation, and never changes. The format is part of the database schema.
//
// A direct conversation is live while both accounts are members and it is not replaced. The store
// ensures that a pair has at most one live conversation.
type Pair string

// NewPair returns the pair of two DIDs, in either order.
func NewPair(a, b string) Pair { return Pair(min(a, b) + " " + max(a, b)) }

// Other returns the account that forms the pair with did, or "" if did is not part of it.
func (p Pair) Other(did string) string {
	switch a, b, _ := strings.Cut(string(p), " "); did {
	case a:
		return b
	case b:
		return a
	default:
		return ""
	}
}

// ErrDirectExists refuses a change that would give a pair a second live conversation.
var ErrDirectExists = NewError(DirectConvoExists, "the two accounts already have a direct conversation; call getDirect")

// CheckPair returns an InvalidRequest error that names field, unless the DIDs can form a pair.
func CheckPair(field, caller, other string) error {
	switch {
	case !IsValidDID(other):
		return NewError(InvalidRequest, "%s: is not a DID", field)
	case Account(caller) != caller || Account(other) != other:
		return NewError(InvalidRequest, "%s: a direct conversation is between two DIDs without a fragment", field)
	case caller == other:
		return NewError(InvalidRequest, "%s: a direct conversation needs another account", field)
	}
	return nil
}

// Pair returns the pair of the new conversation, or "" if it is not direct.
func (c CreateConvo) Pair() Pair {
	if c.DirectWith == "" {
		return ""
	}
	return NewPair(c.Creator, c.DirectWith)
}

func (c CreateConvo) validateDirect() error {
	if c.DirectWith == "" {
		return nil
	}
	if c.Pair().checkAdded(c.Creator, c.InitialMembers) != nil {
		return NewError(InvalidRequest, "initialMembers: a direct conversation has exactly one other member")
	}
	return CheckPair("direct", c.Creator, c.DirectWith)
}

// checkAdded refuses a third account in a direct conversation.
func (p Pair) checkAdded(caller string, added []string) error {
	for _, did := range added {
		if p != "" && did != p.Other(caller) {
			return NewError(NotAuthorized, "nobody else can be added to a direct conversation")
		}
	}
	return nil
}
