package conversation

import (
	"bytes"
	"maps"
	"slices"

	"catbird/mls"
)

// transition is a valid MLS commit in a protected conversation. Its methods compare it with the
// request and with the roles before it.
type transition struct {
	submission
	env           Env
	old           State
	members       Members // after the request
	details       *mls.Commit
	roles         Roles // after the commit
	before, after roster
}

// checkAccounts checks that the commit adds and removes the same members as the request. The group
// may still contain accounts that have left.
func (t *transition) checkAccounts() error {
	for _, did := range t.added {
		if t.before.has(did) {
			return invalid(ReasonMembersMismatch, "%s has left but is still in the group; remove it in an earlier commit", did)
		}
		if !t.after.has(did) {
			return invalid(ReasonMembersMismatch, "the commit does not add %s", did)
		}
	}
	for _, did := range slices.Sorted(maps.Keys(t.after)) {
		member := t.members.Has(did)
		switch {
		case !t.before.has(did) && !slices.Contains(t.added, did):
			return invalid(ReasonMembersMismatch, "the commit adds %s, who is not in didList", did)
		case !member && t.old.Members.Has(did):
			return invalid(ReasonMembersMismatch, "the commit does not remove %s", did)
		case !member && slices.Contains(t.roles.Deviceless, did) && !slices.Contains(t.old.Group.roles.Deviceless, did):
			return invalid(ReasonMembersMismatch, "%s has left, and cannot enter deviceless", did)
		}
	}
	for _, did := range t.members.List() {
		if t.before.has(did) && !t.after.has(did) {
			return invalid(ReasonMembersMismatch, "the commit removes %s, who is not targetDid", did)
		}
	}
	return nil
}

// checkSize bounds the tree. Even in a full one, each account can join with a few devices.
func (t *transition) checkSize() error {
	leaves := t.after.leaves()
	if leaves <= MaxGroupLeaves || leaves <= t.before.leaves() || t.details.External && t.after[t.caller] <= ReservedLeaves {
		return nil
	}
	return errTooManyLeaves
}

func (t *transition) checkAdmins() error {
	old := t.old.Group.roles.Admins
	appointed, dismissed := without(t.roles.Admins, old), without(old, t.roles.Admins)
	if !t.old.isAdmin(t.caller) {
		// The only admin that can be missing from the extension is the successor.
		if slices.ContainsFunc(dismissed, t.old.Members.Has) || len(without(appointed, t.old.Admins(old))) > 0 {
			return NewError(NotAuthorized, "only an admin can appoint and dismiss admins")
		}
	}
	for _, did := range appointed {
		refusal := invalid(ReasonInvalidAdmins, "%s cannot become an admin without being a member who has accepted", did)
		if !t.old.Members.Has(did) {
			return refusal
		}
		if err := t.old.checkAccepted(t.env, did, refusal); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(dismissed, t.old.Members.Has) && !slices.ContainsFunc(t.roles.Admins, t.members.Has) {
		return invalid(ReasonInvalidAdmins, "all remaining admins have left")
	}
	return nil
}

func (t *transition) checkPermissions() error {
	old, roles := t.old.Group.roles, t.roles
	changesPolicy := old.Add != roles.Add || old.Remove != roles.Remove || old.Profile != roles.Profile
	switch {
	case len(t.added) > 0 && !t.old.permits(old.Add, t.caller):
		return NewError(NotAuthorized, "only an admin can add members")
	case !bytes.Equal(old.ProfileHash, roles.ProfileHash) && !t.old.permits(old.Profile, t.caller):
		return NewError(NotAuthorized, "only an admin can change the profile")
	case changesPolicy && t.old.Direct != "":
		return NewError(NotAuthorized, "the permissions of a direct conversation cannot change")
	case changesPolicy && !t.old.isAdmin(t.caller):
		return NewError(NotAuthorized, "only an admin can change permissions")
	}
	return nil
}

// without returns the accounts of a that are not in b, which is sorted.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(did string) bool {
		_, found := slices.BinarySearch(b, did)
		return found
	})
}
