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
}

// Members is a compact, immutable set of members. It stores the sorted DIDs in one string, with the
// end offset and the join time of each. The zero value is the empty set.
type Members struct {
	packed string
	ends   []uint32
	joined []int64 // in microseconds since 1970
}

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
		m.ends, m.joined = append(m.ends, uint32(b.Len())), append(m.joined, member.JoinedAt.UnixMicro())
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
func (m Members) Has(did string) bool {
	if len(m.ends) <= maxScan && did != "" {
		return m.scan(did)
	}
	lo, hi := 0, len(m.ends)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		switch c := strings.Compare(m.at(mid), did); {
		case c == 0:
			return true
		case c < 0:
			lo = mid + 1
		default:
			hi = mid
		}
	}
	return false
}

// scan searches linearly and compares only DIDs with the same length and last character.
func (m Members) scan(did string) bool {
	last, start := did[len(did)-1], uint32(0)
	for _, end := range m.ends {
		if int(end-start) == len(did) && m.packed[end-1] == last && m.packed[start:end] == did {
			return true
		}
		start = end
	}
	return false
}

// First returns the member who joined first, breaking ties by DID. It returns "" for the empty set.
func (m Members) First() string {
	if m.Len() == 0 {
		return ""
	}
	first := 0
	for i, at := range m.joined {
		if at < m.joined[first] {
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
		out[i] = Member{DID: m.at(i), JoinedAt: time.UnixMicro(m.joined[i]).UTC()}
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

// Without returns the set without did.
func (m Members) Without(did string) Members {
	return NewMembers(slices.DeleteFunc(m.All(), func(member Member) bool { return member.DID == did })...)
}
