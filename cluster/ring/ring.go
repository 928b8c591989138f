package ring

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/buraksezer/consistent"
	"github.com/cespare/xxhash/v2"
	"github.com/prometheus/client_golang/prometheus"

	"catbird/cluster/membership"
)

// All nodes must use the same parameters, so they are not configurable.
//
// The number of partitions is a compromise, measured with up to 1,000 nodes. With 39,989
// partitions and a maximum load of 1.2, the node with the most partitions has less than
// 1.25 times the mean, and a node that joins moves 1.2 times the ideal number. With 4,099
// partitions, a join moves 1.8 to 2.5 times the ideal number. With more than 39,989,
// changing the ring takes too long.
const (
	// Partitions is the number of partitions that conversations are hashed into.
	Partitions = 39989
	// MaxMembers is the largest number of members. Building a ring of 1,000 takes about 6 s,
	// and the time grows quadratically.
	MaxMembers = 4096
)

var defaultParameters = parameters{partitions: Partitions, pointsPerMember: 100, load: 1.2}

// parameters configures the consistent hashing.
type parameters struct {
	partitions, pointsPerMember int
	load                        float64 // maximum number of partitions of a member, divided by the mean
}

// ErrTooManyMembers reports that a ring would have more than MaxMembers.
var ErrTooManyMembers = errors.New("too many members for the ring")

// Table is an immutable assignment of the partitions to the members. Nodes that see the
// same members have equal tables.
type Table struct {
	version uint64
	modulus uint64   // number of partitions
	members []string // sorted by name
	owners  []uint16 // of each partition, an index into members; nil if the ring is empty
	counts  []int    // of partitions, by member
}

// Owner returns the member that should own convo. ok is false if the ring is empty. Owner
// does not lock or allocate.
func (t *Table) Owner(convo string) (node string, ok bool) {
	if t.owners == nil {
		return "", false
	}
	return t.members[t.owners[t.Partition(convo)]], true
}

// Partition returns the partition of convo, 0 to Partitions-1. It does not depend on the
// members.
func (t *Table) Partition(convo string) int {
	return int(xxhash.Sum64String(convo) % t.modulus)
}

// Version returns a hash of the members. It is less than 2^53, so that a float64 in metrics
// and JSON represents it exactly.
func (t *Table) Version() uint64 { return t.version }

// Members returns the members, ordered by name. The caller must not change the slice.
func (t *Table) Members() []string { return t.members }

// Partitions returns the number of partitions of node, or 0 if it is not in the ring.
func (t *Table) Partitions(node string) int {
	i, ok := slices.BinarySearch(t.members, node)
	if !ok {
		return 0
	}
	return t.counts[i]
}

// Config configures a Ring. Logger is required.
type Config struct {
	Node       string // this node's name, for metrics
	Logger     *slog.Logger
	Registerer prometheus.Registerer // if nil, the metrics are not exported
}

// Ring holds the current [Table]. Its methods are safe for concurrent use.
//
// The table depends only on the set of members, not on the order in which they joined:
// the library places each member's points by hash and assigns all partitions again after
// each change. Therefore the ring can be changed member by member, which takes about 30 ms
// with 1,000 members, and still equals one that is built from scratch, which takes seconds.
type Ring struct {
	membership.Notifier
	log        *slog.Logger
	metrics    *metrics
	node       string
	parameters parameters
	table      atomic.Pointer[Table]

	mu      sync.Mutex
	hashing *consistent.Consistent // nil: build it from scratch
}

// New returns an empty ring.
func New(cfg Config) *Ring {
	return newRing(cfg, defaultParameters)
}

func newRing(cfg Config, p parameters) *Ring {
	r := &Ring{
		log: cfg.Logger.With("component", "cluster"), node: cfg.Node,
		parameters: p, metrics: newMetrics(cfg.Registerer),
	}
	r.publish(p.emptyTable(nil))
	return r
}

// Table returns the current table. It does not block or allocate.
func (r *Ring) Table() *Table { return r.table.Load() }

// Source provides the members of a ring; [membership.Gossip] is one.
type Source interface {
	View() *membership.View
	Subscribe() (changes <-chan struct{}, cancel func())
}

// Follow sets the ring to the ready members of s after each change, until ctx is done. It returns
// context.Cause(ctx).
func (r *Ring) Follow(ctx context.Context, s Source) error {
	changes, cancel := s.Subscribe()
	defer cancel()
	for {
		if _, err := r.Set(s.View().Ready()); err != nil {
			r.log.Error("ring not changed", "error", err)
		}
		select {
		case <-changes:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Set sets the members, in any order, and returns the new table. It takes 10 to 30 ms, or
// seconds if hundreds of members are new. After an error, the ring is unchanged.
func (r *Ring) Set(members []string) (*Table, error) {
	next := slices.Clone(members)
	slices.Sort(next)
	next = slices.Compact(next)
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.table.Load()
	if slices.Equal(next, old.members) {
		return old, nil
	}
	if len(next) > MaxMembers {
		return old, fmt.Errorf("%w: %d, at most %d", ErrTooManyMembers, len(next), MaxMembers)
	}
	began := time.Now()
	table, err := r.assignLocked(old.members, next)
	if err != nil {
		return old, err
	}
	r.publish(table)
	took := time.Since(began)
	r.metrics.changed(took)
	r.log.Info("ring changed", "members", len(next), "version", fmt.Sprintf("%x", table.version),
		"partitions", table.Partitions(r.node), "took", took)
	return table, nil
}

func (r *Ring) publish(t *Table) {
	r.table.Store(t)
	r.metrics.update(t, r.node)
	r.WakeAll()
}

// assignLocked assigns the partitions to the members in next. old holds the previous members. Both
// must be sorted. If changing the ring fails, it is built from scratch.
func (r *Ring) assignLocked(old, next []string) (*Table, error) {
	if len(next) < 2 {
		r.hashing = nil
		return r.parameters.trivialTable(next), nil
	}
	if r.hashing != nil {
		left, joined := difference(old, next), difference(next, old)
		if !rebuildIsCheaper(len(left)+len(joined), len(next)) {
			t, err := recoverPanic(func() (*Table, error) {
				changeMembers(r.hashing, left, joined)
				return r.parameters.readTable(r.hashing, next)
			})
			if err == nil {
				return t, nil
			}
			r.log.Warn("could not change the ring, building it from scratch", "error", err)
		}
	}
	r.hashing = nil
	return recoverPanic(func() (*Table, error) {
		hashing := r.parameters.build(next)
		t, err := r.parameters.readTable(hashing, next)
		if err == nil {
			r.hashing = hashing
		}
		return t, err
	})
}

// version hashes the parameters and the members, which are sorted.
func (p parameters) version(members []string) uint64 {
	h := xxhash.New()
	_, _ = fmt.Fprintf(h, "%d/%d/%g", p.partitions, p.pointsPerMember, p.load) // never fails
	var size [binary.MaxVarintLen64]byte
	for _, m := range members {
		_, _ = h.Write(size[:binary.PutUvarint(size[:], uint64(len(m)))])
		_, _ = h.WriteString(m)
	}
	return h.Sum64() >> 11
}

// emptyTable returns a table of sorted members that own nothing.
func (p parameters) emptyTable(members []string) *Table {
	return &Table{version: p.version(members), modulus: uint64(p.partitions), members: members}
}

// trivialTable returns the table of at most one member, which owns everything.
func (p parameters) trivialTable(members []string) *Table {
	t := p.emptyTable(members)
	if len(members) == 1 {
		t.owners = make([]uint16, p.partitions)
		t.counts = []int{p.partitions}
	}
	return t
}

// difference returns the elements of a that are not in b. Both are sorted.
func difference(a, b []string) []string {
	var out []string
	for _, s := range a {
		if _, found := slices.BinarySearch(b, s); !found {
			out = append(out, s)
		}
	}
	return out
}
