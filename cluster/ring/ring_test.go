package ring

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/buraksezer/consistent"
	"github.com/cespare/xxhash/v2"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"pgregory.net/rapid"

	"catbird/cluster/membership"
)

// smallParameters makes rings that are built quickly.
var smallParameters = parameters{partitions: 211, pointsPerMember: 20, load: 1.22}

func newTestRing(s parameters) *Ring { return newRing(Config{Node: "n-0", Logger: discardLog}, s) }

func memberNames(prefix string, n int) []string {
	out := make([]string, n)
	for i := range out {
		out[i] = fmt.Sprintf("%s%d", prefix, i)
	}
	return out
}

func mustSet(t interface{ Fatal(...any) }, r *Ring, members []string) *Table {
	table, err := r.Set(members)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// Some of the names are prefixes of others, as in a StatefulSet.
func TestRingDependsOnlyOnMembers(t *testing.T) {
	t.Parallel()
	pool := memberNames("n-", 40)
	rapid.Check(t, func(t *rapid.T) {
		r := newTestRing(smallParameters)
		sets := rapid.SliceOfN(rapid.SliceOfN(rapid.SampledFrom(pool), 1, 30), 1, 8).Draw(t, "history")
		for _, members := range sets {
			table := mustSet(t, r, members)
			other := slices.Clone(members)
			rand.Shuffle(len(other), func(i, j int) { other[i], other[j] = other[j], other[i] })
			requireEqual(t, table, mustSet(t, newTestRing(smallParameters), other))
			requireLibraryResult(t, table, other)
		}
	})
}

type fataler interface {
	Helper()
	Fatalf(string, ...any)
}

func requireEqual(t fataler, a, b *Table) {
	t.Helper()
	if a.Version() != b.Version() || !slices.Equal(a.Members(), b.Members()) || !slices.Equal(a.owners, b.owners) {
		t.Fatalf("two rings of %v and %v differ", a.Members(), b.Members())
	}
	for _, m := range a.Members() {
		if a.Partitions(m) != b.Partitions(m) {
			t.Fatalf("%s has %d and %d partitions", m, a.Partitions(m), b.Partitions(m))
		}
	}
}

// requireLibraryResult compares v with the assignment that the library makes for members in this
// order.
func requireLibraryResult(t fataler, table *Table, members []string) {
	t.Helper()
	lib := consistent.New(nil, consistent.Config{
		Hasher: hasher{}, PartitionCount: smallParameters.partitions, ReplicationFactor: smallParameters.pointsPerMember, Load: smallParameters.load,
		ReplicaKey: pointKey,
	})
	for _, m := range members {
		lib.Add(memberName(m))
	}
	for i := range 50 {
		convo := fmt.Sprintf("convo %d", i)
		owner, ok := table.Owner(convo)
		if want := lib.LocateKey([]byte(convo)).String(); !ok || owner != want || table.Partition(convo) != lib.FindPartitionID([]byte(convo)) {
			t.Fatalf("%s belongs to %s, the library assigns it to %s", convo, owner, want)
		}
	}
	if got, want := slices.Max(table.counts), int(lib.AverageLoad()); got > want {
		t.Fatalf("a member has %d partitions, at most %d are allowed", got, want)
	}
}

// Without the "#" in pointKey, the library panics here.
func TestNamesThatArePrefixesOfOthers(t *testing.T) {
	t.Parallel()
	r := newTestRing(defaultParameters)
	all := memberNames("catbird-", 13)
	whole := mustSet(t, r, all)
	mustSet(t, r, all[:12]) // catbird-12 leaves, catbird-1 stays
	requireEqual(t, mustSet(t, r, all), whole)
	mustSet(t, r, all[2:])
	requireEqual(t, mustSet(t, r, all), whole)
}

func TestRingVersions(t *testing.T) {
	t.Parallel()
	r := newTestRing(smallParameters)
	versions := map[uint64][]string{}
	for _, members := range [][]string{nil, {"a"}, {"b"}, {"a", "b"}, {"ab"}, {"a", "b", "c"}, {"a", "bc"}, {"ab", "c"}} {
		table := mustSet(t, r, members)
		if other, seen := versions[table.Version()]; seen {
			t.Errorf("%v and %v have the same version", members, other)
		}
		versions[table.Version()] = members
		if uint64(float64(table.Version())) != table.Version() {
			t.Errorf("a float64 does not represent version %d", table.Version())
		}
	}
	if smallParameters.version([]string{"a"}) == defaultParameters.version([]string{"a"}) {
		t.Error("rings with different parameters have the same version")
	}
}

func TestEmptyRing(t *testing.T) {
	t.Parallel()
	r := newTestRing(smallParameters)
	if owner, ok := r.Table().Owner("x"); ok || r.Table().Partitions("n-0") != 0 {
		t.Errorf("an empty ring has an owner, %q", owner)
	}
	p := r.Table().Partition("x")
	full := mustSet(t, r, memberNames("n-", 3))
	if full.Partition("x") != p {
		t.Error("the partition of a conversation depends on the members")
	}
	mustSet(t, r, nil)
	if _, ok := r.Table().Owner("x"); ok {
		t.Error("a ring without members has an owner")
	}
	requireEqual(t, mustSet(t, r, []string{"n-2", "n-0", "n-1", "n-1"}), full)
	if full.Partitions("n-1") == 0 || full.Partitions("nobody") != 0 {
		t.Errorf("partitions: %d, %d", full.Partitions("n-1"), full.Partitions("nobody"))
	}
}

func TestErrorsKeepTheRing(t *testing.T) {
	t.Parallel()
	r := newTestRing(smallParameters)
	before := mustSet(t, r, memberNames("n-", 2))
	if table, err := r.Set(memberNames("n-", MaxMembers+1)); !errors.Is(err, ErrTooManyMembers) || table != before {
		t.Errorf("too many members: %v", err)
	}
	r.parameters.load = 0.5 // the library panics
	if table, err := r.Set(memberNames("n-", 30)); err == nil || table != before || r.Table() != before {
		t.Errorf("no room for all partitions: %v", err)
	}
	r.parameters = smallParameters
	requireEqual(t, mustSet(t, r, memberNames("n-", 4)), mustSet(t, newTestRing(smallParameters), memberNames("n-", 4)))
}

// If the state of the library is inconsistent with the members, the ring is built from scratch.
func TestInconsistentLibraryStateIsRebuilt(t *testing.T) {
	t.Parallel()
	r := newTestRing(smallParameters)
	mustSet(t, r, memberNames("n-", 10))
	r.hashing = smallParameters.build(memberNames("x-", 10))
	want := mustSet(t, newTestRing(smallParameters), memberNames("n-", 11))
	requireEqual(t, mustSet(t, r, memberNames("n-", 11)), want)
	if rebuildIsCheaper(1, 11) {
		t.Error("this test must change the ring, not build one")
	}
}

func TestRebuildIsCheaper(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		changes, n int
		build      bool
	}{{1, 1000, false}, {10, 1000, false}, {1, 3, false}, {999, 1000, true}, {3, 3, true}, {50, 100, true}} {
		if rebuildIsCheaper(test.changes, test.n) != test.build {
			t.Errorf("%d changes of %d members: rebuilding is cheaper: %v", test.changes, test.n, !test.build)
		}
	}
}

func TestRingFollowsMembers(t *testing.T) {
	t.Parallel()
	reg := prometheus.NewRegistry()
	r := New(Config{Node: "a", Logger: discardLog, Registerer: reg})
	a, err := membership.New(membership.Config{Name: "a", Logger: discardLog})
	if err != nil {
		t.Fatal(err)
	}
	changes, cancel := r.Subscribe()
	defer cancel()
	ctx, stop := context.WithCancelCause(testContext(t))
	done := make(chan error)
	go func() { done <- r.Follow(ctx, a) }()

	a.SetState(membership.Ready)
	<-changes
	if owner, ok := r.Table().Owner("x"); !ok || owner != "a" {
		t.Errorf("x belongs to %q", owner)
	}
	if n, err := testutil.GatherAndCount(reg); err != nil || n != 5 {
		t.Errorf("%d metrics, %v", n, err)
	}
	if got := testutil.ToFloat64(r.metrics.partitions); got != Partitions {
		t.Errorf("the metric shows %v partitions, want %v", got, Partitions)
	}
	a.SetState(membership.Leaving)
	<-changes
	if _, ok := r.Table().Owner("x"); ok {
		t.Error("a leaving node is in the ring")
	}
	errStopped := errors.New("over")
	stop(errStopped)
	if err := <-done; !errors.Is(err, errStopped) {
		t.Errorf("Follow returned %v, want %v", err, errStopped)
	}
}

func TestOwnerDoesNotAllocate(t *testing.T) {
	r := newTestRing(smallParameters)
	mustSet(t, r, memberNames("n-", 3))
	if n := testing.AllocsPerRun(1000, func() {
		if _, ok := r.Table().Owner("8a3f0c6e5b7d41929c4e1f2a3b4c5d6e"); !ok {
			t.Fatal("no owner")
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestPartitionIsTheHash(t *testing.T) {
	t.Parallel()
	table := newTestRing(defaultParameters).Table()
	for _, convo := range []string{"", "a", "8a3f0c6e"} {
		if got, want := table.Partition(convo), int(xxhash.Sum64String(convo)%Partitions); got != want {
			t.Errorf("%q is in %d, not %d", convo, got, want)
		}
	}
}
