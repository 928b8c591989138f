package conversation

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Member is an active member of a conversation.
type Member struct {
	DID      string
	JoinedAt time.Time // in UTC, to the microsecond
	// Invited reports that the member had not accepted the conversation when that was last read.
	Invited bool
}

// Members is a compact, immutable set of members. It stores the sorted DIDs in one string, with the
// end offset and the join time of each. The zero value is the empty set.
type Members struct {
	packed string
	ends   []uint32
	joined []int64 // twice the microseconds since 1970, plus invitedBit
}

// invitedBit marks an invitee in Members.joined, so that consent needs no memory of its own.
const invitedBit = 1

// NewMembers returns a set of the given members. The arguments may be unsorted and contain
// duplicates.
func NewMembers(members ...Member) Members {
	sorted := slices.Clone(members)
	slices.SortFunc(sorted, func(a, b Member) int {
		return cmp.Or(strings.Compare(a.DID, b.DID), a.JoinedAt.Compare(b.JoinedAt))
	})
	sorted = slices.CompactFunc(sorted, func(a, b Member) bool { return a.DID == b.DID })
	var b strings.Builder
	size := 0
	for _, member := range sorted {
		size += len(member.DID)
	}
	b.Grow(size)
	m := Members{ends: make([]uint32, 0, len(sorted)), joined: make([]int64, 0, len(sorted))}
	for _, member := range sorted {
		b.WriteString(member.DID)
		joined := member.JoinedAt.UnixMicro() << 1
		if member.Invited {
			joined |= invitedBit
		}
		m.ends, m.joined = append(m.ends, uint32(b.Len())), append(m.joined, joined)
	}
	m.packed = b.String()
	return m
}

// Len returns the number of members.
func (m Members) Len() int { return len(m.ends) }

func (m Members) at(i int) string {
	start := uint32(0)
	if i > 0 {
		start = m.ends[i-1]
	}
	return m.packed[start:m.ends[i]]
}

// maxScan is the largest set for which a linear search is faster than a binary search.
const maxScan = 16

// Has reports whether did is in the set. It does not allocate.
func (m Members) Has(did string) bool { return m.index(did) >= 0 }

// Accepted reports whether did is in the set and not an invitee.
func (m Members) Accepted(did string) bool {
	i := m.index(did)
	return i >= 0 && !m.invited(i)
}

func (m Members) invited(i int) bool { return m.joined[i]&invitedBit != 0 }

func (m Members) hasInvitees() bool {
	return slices.ContainsFunc(m.joined, func(at int64) bool { return at&invitedBit != 0 })
}

// index returns the position of did, or -1. Its receiver is a pointer, because every request calls
// it, and would copy m.
func (m *Members) index(did string) int {
	if len(m.ends) <= maxScan && did != "" {
		return m.scan(did)
	}
	lo, hi := 0, len(m.ends)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		switch c := strings.Compare(m.at(mid), did); {
		case c == 0:
			return mid
		case c < 0:
			lo = mid + 1
		default:
			hi = mid
		}
	}
	return -1
}

// scan searches linearly and compares only DIDs with the same length and last character.
func (m *Members) scan(did string) int {
	last, start := did[len(did)-1], uint32(0)
	for i, end := range m.ends {
		if int(end-start) == len(did) && m.packed[end-1] == last && m.packed[start:end] == did {
			return i
		}
		start = end
	}
	return -1
}

// First returns the member who joined first, breaking ties by DID. It returns an invitee only if
// nobody has accepted, and "" for the empty set.
func (m Members) First() string {
	if m.Len() == 0 {
		return ""
	}
	first := 0
	for i, at := range m.joined {
		if m.invited(first) && !m.invited(i) || m.invited(first) == m.invited(i) && at < m.joined[first] {
			first = i
		}
	}
	return m.at(first)
}

// List returns the sorted DIDs of the members.
func (m Members) List() []string {
	out := make([]string, m.Len())
	for i := range out {
		out[i] = m.at(i)
	}
	return out
}

// All returns the members, sorted by DID.
func (m Members) All() []Member {
	out := make([]Member, m.Len())
	for i := range out {
		out[i] = Member{DID: m.at(i), JoinedAt: time.UnixMicro(m.joined[i] >> 1).UTC(), Invited: m.invited(i)}
	}
	return out
}

// With returns the set with additional members who joined at the given time.
func (m Members) With(at time.Time, dids ...string) Members {
	all := m.All()
	for _, did := range dids {
		all = append(all, Member{DID: did, JoinedAt: at})
	}
	return NewMembers(all...)
}

// withAdded returns the set with members that an account has added. Other accounts are invitees.
func (m Members) withAdded(at time.Time, by string, dids ...string) Members {
	all := m.All()
	for _, did := range dids {
		all = append(all, Member{DID: did, JoinedAt: at, Invited: Account(did) != Account(by)})
	}
	return NewMembers(all...)
}

// withAccepted returns the set in which did, a member, has accepted.
func (m Members) withAccepted(did string) Members {
	if i := m.index(did); m.invited(i) {
		m.joined = slices.Clone(m.joined)
		m.joined[i] &^= invitedBit
	}
	return m
}

// withOnlyInvitees returns the set in which exactly the given members are invitees.
func (m Members) withOnlyInvitees(dids []string) Members {
	m.joined = slices.Clone(m.joined)
	for i := range m.joined {
		m.joined[i] &^= invitedBit
	}
	for _, did := range dids {
		if i := m.index(did); i >= 0 {
			m.joined[i] |= invitedBit
		}
	}
	return m
}

// Without returns the set without did.
func (m Members) Without(did string) Members {
	return NewMembers(slices.DeleteFunc(m.All(), func(member Member) bool { return member.DID == did })...)
}
