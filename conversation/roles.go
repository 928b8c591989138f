package conversation

import (
	"bytes"
	"encoding/binary"
	"slices"

	"catbird/mls"
)

// ExtensionRoles is the type of the group context extension that makes a conversation protected.
// docs/protocol.md specifies it.
const ExtensionRoles uint16 = 0xF0C1

const (
	rolesVersion    = 1
	profileHashSize = 32
)

// requiredCapabilities is the data of the only other extension of a protected group's context.
var requiredCapabilities = []byte{2, 0xF0, 0xC1, 0, 0}

// Permission says who may make a kind of change.
type Permission uint8

// The permissions.
const (
	AllMembers Permission = 0
	OnlyAdmins Permission = 1
)

// Roles is the content of the extension [ExtensionRoles].
type Roles struct {
	// Admins and Deviceless are sorted accounts. Deviceless lists members that need no leaf.
	Admins, Deviceless   []string
	Add, Remove, Profile Permission
	ProfileHash          []byte // empty if there is no profile
}

// Extensions returns the group context extensions of a conversation with these roles.
func (r Roles) Extensions() []mls.Extension {
	data := appendAccounts(appendAccounts([]byte{rolesVersion}, r.Admins), r.Deviceless)
	data = appendVector(append(data, byte(r.Add), byte(r.Remove), byte(r.Profile)), r.ProfileHash)
	return []mls.Extension{{Type: mls.ExtensionRequiredCapabilities, Data: requiredCapabilities}, {Type: ExtensionRoles, Data: data}}
}

func appendAccounts(b []byte, accounts []string) []byte {
	var list []byte
	for _, account := range accounts {
		list = appendVector(list, []byte(account))
	}
	return appendVector(b, list)
}

// appendVector is the inverse of readVector.
func appendVector(b, v []byte) []byte {
	switch n := len(v); {
	case n < 1<<6:
		b = append(b, byte(n))
	case n < 1<<14:
		b = binary.BigEndian.AppendUint16(b, 1<<14|uint16(n))
	default:
		b = binary.BigEndian.AppendUint32(b, 2<<30|uint32(n))
	}
	return append(b, v...)
}

// parseRoles validates the extensions of a protected group's context.
func parseRoles(extensions []mls.Extension) (Roles, error) {
	data, found := mls.FindExtension(extensions, ExtensionRoles)
	required, _ := mls.FindExtension(extensions, mls.ExtensionRequiredCapabilities)
	switch {
	case !found:
		return Roles{}, invalid(ReasonInvalidExtension, "a protected conversation cannot become plain")
	case len(extensions) != 2 || !bytes.Equal(required, requiredCapabilities):
		return Roles{}, invalid(ReasonInvalidExtension, "the only other extension must be required_capabilities, which lists only %#04x", ExtensionRoles)
	case len(data) > MaxRoles:
		return Roles{}, invalid(mls.TooLarge, "the extension has more than %d bytes", MaxRoles)
	}
	r, ok := decodeRoles(data)
	if !ok {
		return Roles{}, invalid(ReasonInvalidExtension, "the extension is not a CatbirdGroup of version %d with sorted accounts", rolesVersion)
	}
	if len(r.Admins) == 0 {
		return Roles{}, invalid(ReasonInvalidAdmins, "the group has no admin")
	}
	return r, nil
}

func decodeRoles(b []byte) (r Roles, ok bool) {
	if len(b) == 0 || b[0] != rolesVersion {
		return r, false
	}
	if r.Admins, b, ok = readAccounts(b[1:]); !ok {
		return r, false
	}
	if r.Deviceless, b, ok = readAccounts(b); !ok || len(b) < 3 {
		return r, false
	}
	r.Add, r.Remove, r.Profile = Permission(b[0]), Permission(b[1]), Permission(b[2])
	r.ProfileHash, b, ok = readVector(b[3:])
	return r, ok && len(b) == 0 && max(r.Add, r.Remove, r.Profile) <= OnlyAdmins &&
		(len(r.ProfileHash) == 0 || len(r.ProfileHash) == profileHashSize)
}

// readAccounts reads a sorted list of accounts without duplicates.
func readAccounts(b []byte) (accounts []string, rest []byte, ok bool) {
	list, rest, ok := readVector(b)
	for previous := ""; ok && len(list) > 0; {
		var entry []byte
		entry, list, ok = readVector(list)
		account := string(entry)
		ok = ok && account > previous && IsValidDID(account) && Account(account) == account
		accounts, previous = append(accounts, account), account
	}
	return accounts, rest, ok
}

// announcesRoles reports whether the context of a GroupInfo has [ExtensionRoles]. It reads no more
// than it must, so that a faulty GroupInfo is refused instead of leaving the conversation plain.
func announcesRoles(info []byte) bool {
	const versionAndSuite, epoch = 4, 8
	b := bytes.TrimPrefix(info, groupInfoPrefix)
	var list []byte
	for _, skip := range []int{versionAndSuite, epoch, 0, 0} { // before the id, the two hashes and the extensions
		if len(b) < skip {
			return false
		}
		list, b, _ = readVector(b[skip:])
	}
	for {
		extension, rest, ok := readUint16(list)
		if !ok || extension == ExtensionRoles {
			return ok
		}
		_, list, _ = readVector(rest)
	}
}

// Admins returns the members who have the powers of an admin. listed are the admins in the
// extension, and nil in a plain conversation. If all of them have left, the creator succeeds them.
func (s State) Admins(listed []string) []string {
	admins := slices.DeleteFunc(slices.Clone(listed), func(did string) bool { return !s.Members.Has(did) })
	if creator := s.currentCreator(); len(admins) == 0 && (!s.Protected || s.Members.Accepted(creator)) {
		return []string{creator}
	}
	return admins
}

// isAdmin reports whether did is an admin of a protected conversation whose group is loaded.
func (s State) isAdmin(did string) bool { return slices.Contains(s.Admins(s.Group.roles.Admins), did) }

// permits reports whether did has a permission of the group.
func (s State) permits(p Permission, did string) bool {
	return p == AllMembers || s.Direct != "" || s.isAdmin(did)
}

// currentCreator returns the member who has the creator's role. If the stored creator has left or
// has not accepted, that is the earliest member who has accepted. An invitee has the role only
// while there is none.
func (s State) currentCreator() string {
	if s.Members.Accepted(s.Creator) || s.Members.Len() == 0 {
		return s.Creator
	}
	first := s.Members.First()
	if s.Members.Has(s.Creator) && !s.Members.Accepted(first) {
		return s.Creator
	}
	return first
}

// withCreator returns s after a change of its members or admins, with a creator who is an admin.
func (s State) withCreator() State {
	if s.Group != nil {
		if admins := s.Admins(s.Group.roles.Admins); len(admins) > 0 && !slices.Contains(admins, s.Creator) {
			s.Creator = admins[0]
		}
	}
	s.Creator = s.currentCreator()
	return s
}

// checkMayRemove checks the caller's right to remove another member.
func (s State) checkMayRemove(env Env, caller, target string) error {
	switch {
	case s.Direct != "":
		return NewError(NotAuthorized, "nobody can be removed from a direct conversation")
	case !s.Protected && s.Creator != caller && !env.Policy.AnyMemberRemoves:
		return NewError(NotAuthorized, "only the creator can remove other members")
	case s.Protected && !s.permits(s.Group.roles.Remove, caller):
		return NewError(NotAuthorized, "only an admin can remove other members")
	case s.Protected && s.isAdmin(target) && !s.isAdmin(caller):
		return NewError(NotAuthorized, "only an admin can remove an admin")
	}
	return nil
}

// checkMayReplace checks the caller's right to replace the conversation.
func (s State) checkMayReplace(env Env, caller string) error {
	switch {
	case s.Direct != "": // either member may
	case !s.Protected && s.Creator != caller && !env.Policy.AnyMemberRemoves:
		return NewError(NotAuthorized, "only the creator can replace the conversation")
	case s.Protected && !s.isAdmin(caller):
		return NewError(NotAuthorized, "only an admin can replace the conversation")
	}
	return nil
}
