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

// unlessAbandoned returns the refusal of a removal, unless the target is an admin and all admins are absent. Any member
// may then remove them, which lets the role pass on. Clients accept no successor while an admin is still a member.
func (s State) unlessAbandoned(env Env, caller, target string, refusal error) error {
	var listed []string
	if s.Protected {
		listed = s.Group.roles.Admins
	}
	admins := s.Admins(listed)
	if refusal == nil || s.Direct != "" || !slices.Contains(admins, target) {
		return refusal
	}
	if env.ConsentCached {
		return ErrNeedsConsent
	}
	isPresent := func(did string) bool { return !slices.Contains(env.Absent, did) }
	if !s.Members.Accepted(caller) || slices.ContainsFunc(admins, isPresent) {
		return refusal
	}
	return nil
}
