package ring

import (
	"fmt"

	"github.com/buraksezer/consistent"
	"github.com/cespare/xxhash/v2"
)

type hasher struct{}

// Sum64 hashes b.
func (hasher) Sum64(b []byte) uint64 { return xxhash.Sum64(b) }

// memberName is a member of the library's ring.
type memberName string

// String returns the name.
func (n memberName) String() string { return string(n) }

// pointKey returns what is hashed for a point of a member. Without the "#", point 25 of
// catbird-1 and point 5 of catbird-12 would be the same. Changing the format would move most
// conversations during an upgrade.
func pointKey(member string, point int) []byte { return fmt.Appendf(nil, "%s#%d", member, point) }

// build builds the library's ring from scratch.
func (p parameters) build(members []string) *consistent.Consistent {
	list := make([]consistent.Member, len(members))
	for i, m := range members {
		list[i] = memberName(m)
	}
	return consistent.New(list, consistent.Config{
		Hasher:            hasher{},
		PartitionCount:    p.partitions,
		ReplicationFactor: p.pointsPerMember,
		Load:              p.load,
		ReplicaKey:        pointKey,
	})
}

// changeMembers adds members before it removes others, so that there is always one.
func changeMembers(c *consistent.Consistent, left, joined []string) {
	for _, m := range joined {
		c.Add(memberName(m))
	}
	for _, m := range left {
		c.Remove(m)
	}
}

// rebuildIsCheaper reports whether building a ring of n members from scratch takes less
// time than changing members one by one. Each change assigns all partitions and sorts all
// points; building sorts n times, but assigns once. The constants are microseconds, as
// measured.
func rebuildIsCheaper(changes, n int) bool {
	const assign, sortEach = 16_000, 12
	return changes*(assign+sortEach*n) > assign+sortEach*n*n/2
}

// readTable copies the library's assignment into a Table. members must be sorted.
func (p parameters) readTable(c *consistent.Consistent, members []string) (*Table, error) {
	t := p.emptyTable(members)
	t.owners = make([]uint16, p.partitions)
	t.counts = make([]int, len(members))
	index := make(map[memberName]int, len(members))
	for i, m := range members {
		index[memberName(m)] = i
	}
	for partition := range t.owners {
		owner, ok := c.GetPartitionOwner(partition).(memberName)
		if !ok {
			return nil, fmt.Errorf("partition %d has no owner", partition)
		}
		i, ok := index[owner]
		if !ok {
			return nil, fmt.Errorf("partition %d belongs to %q, which is not a member", partition, owner)
		}
		t.owners[partition] = uint16(i)
		t.counts[i]++
	}
	return t, nil
}

// recoverPanic returns a panic of f as an error. The library panics if points of two
// members collide, with a probability of 1 in 4 billion for 1,000 members, and if it finds
// no member with room for a partition.
func recoverPanic(f func() (*Table, error)) (t *Table, err error) {
	defer func() {
		if p := recover(); p != nil {
			t, err = nil, fmt.Errorf("consistent: %v", p)
		}
	}()
	return f()
}
