package conversation_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"catbird/conversation"
)

// TestMembersIsASet compares Members with a map after random changes.
func TestMembersIsASet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// Few and short names, some of them prefixes of others, so that there are collisions.
		did := rapid.StringMatching(`did:plc:[ab]{0,4}`)
		start := rapid.SliceOf(did).Draw(t, "start")
		m := conversation.Members{}.With(time.Time{}, start...)
		want := make(map[string]bool)
		for _, d := range start {
			want[d] = true
		}
		for range rapid.IntRange(0, 30).Draw(t, "steps") {
			before, list := m, m.List()
			if rapid.Bool().Draw(t, "add") {
				added := rapid.SliceOfN(did, 0, 4).Draw(t, "added")
				m = m.With(time.Time{}, added...)
				for _, d := range added {
					want[d] = true
				}
			} else {
				d := did.Draw(t, "removed")
				m = m.Without(d)
				delete(want, d)
			}
			if !slices.Equal(before.List(), list) {
				t.Fatalf("the previous set was modified from %v to %v", list, before.List())
			}
			if got, want := m.List(), slices.Sorted(maps.Keys(want)); !slices.Equal(got, want) {
				t.Fatalf("members %v, want %v", got, want)
			}
			if m.Len() != len(want) {
				t.Fatalf("%d members, want %d", m.Len(), len(want))
			}
			probe := did.Draw(t, "probe")
			if m.Has(probe) != want[probe] {
				t.Fatalf("Has(%q) = %v, want %v", probe, m.Has(probe), want[probe])
			}
		}
	})
}

func TestMembersZeroValueIsEmpty(t *testing.T) {
	var m conversation.Members
	if m.Len() != 0 || m.Has("") || m.Has(alice) || len(m.List()) != 0 || m.Without(alice).Len() != 0 {
		t.Error("the zero value is not an empty set")
	}
	if !m.With(time.Time{}, alice).Has(alice) {
		t.Error("With on the zero value did not add the member")
	}
}

func TestMembersHasDoesNotAllocate(t *testing.T) {
	m := conversation.Members{}.With(time.Time{}, dids(1000)...)
	if n := testing.AllocsPerRun(100, func() { m.Has("did:plc:p500"); m.Has("did:plc:absent") }); n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}

// First returns the member who joined first, and the first by DID if several joined at the
// same time.
func TestMembersFirst(t *testing.T) {
	at := func(n int64) time.Time { return time.UnixMicro(n).UTC() }
	m := conversation.NewMembers(
		conversation.Member{DID: alice, JoinedAt: at(3)}, conversation.Member{DID: dave, JoinedAt: at(1)},
		conversation.Member{DID: carol, JoinedAt: at(1)}, conversation.Member{DID: bob, JoinedAt: at(2)},
	)
	var got []string
	for m.Len() > 0 {
		got = append(got, m.First())
		m = m.Without(m.First())
	}
	if want := []string{carol, dave, bob, alice}; !slices.Equal(got, want) || m.First() != "" {
		t.Errorf("in the order of joining %v, then %q; want %v", got, m.First(), want)
	}
	if m = m.With(at(5), bob); !slices.Equal(m.All(), []conversation.Member{{DID: bob, JoinedAt: at(5)}}) {
		t.Errorf("members %v, want only bob", m.All())
	}
}
