package conversation

import (
	"slices"
	"time"
)

const (
	// IdleAfter is how long a member's devices go unseen until others are preferred as the creator.
	IdleAfter = 30 * 24 * time.Hour
	// AbsentAfter is how long a device goes unseen until it no longer belongs in its groups. A trigger
	// in each store has the same value.
	AbsentAfter = 365 * 24 * time.Hour
)

// withSuccessor returns s with a new creator, if the creator has just left. That is the earliest member who has
// accepted and is not idle, or else the one who was seen last.
func (s State) withSuccessor(env Env) (State, error) {
	if s.Members.Has(s.Creator) || s.Members.Len() < 2 {
		return s, nil
	}
	if env.ConsentCached {
		return s, ErrNeedsConsent
	}
	idle := slices.Sorted(slices.Values(env.Idle))
	active := slices.DeleteFunc(s.Members.All(), func(m Member) bool {
		_, isIdle := slices.BinarySearch(idle, m.DID)
		return isIdle || m.Invited
	})
	if len(active) > 0 {
		s.Creator = NewMembers(active...).First()
	} else if i := slices.IndexFunc(env.Idle, s.Members.Accepted); i >= 0 {
		s.Creator = env.Idle[i]
	}
	return s, nil
}
