package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Kind is a kind of fault.
type Kind string

// The kinds of faults.
const (
	Restart         Kind = "restart"          // SIGTERM to a node, which is started again at the end
	RestartAll      Kind = "restart-all"      // a rolling restart
	Crash           Kind = "kill"             // SIGKILL to a node
	Freeze          Kind = "freeze"           // SIGSTOP to a node, SIGCONT at the end
	RedisKill       Kind = "redis-kill"       // Redis starts again without its data
	RedisRestart    Kind = "redis-restart"    // a graceful shutdown, also without its data
	RedisFlush      Kind = "redis-flush"      // Redis loses its data
	RedisFreeze     Kind = "redis-freeze"     // connections stay open without a response
	PostgresKill    Kind = "postgres-kill"    // followed by crash recovery
	PostgresRestart Kind = "postgres-restart" // a graceful restart
	PostgresFreeze  Kind = "postgres-freeze"  // connections stay open without a response
	CutNodes        Kind = "cut-nodes"        // a network partition between two nodes
	CutRedis        Kind = "cut-redis"        // between a node and Redis
	CutPostgres     Kind = "cut-postgres"     // between a node and PostgreSQL
	SlowNodes       Kind = "slow-nodes"       // low bandwidth between two nodes
	SlowRedis       Kind = "slow-redis"       // high latency between a node and Redis
	SlowPostgres    Kind = "slow-postgres"    // high latency between a node and PostgreSQL
	FlagOff         Kind = "flag-off"         // a node without actors
	FlagPercent     Kind = "flag-percent"     // a node with actors for some conversations
	Scale           Kind = "scale"            // from 3 nodes to 5, to 2, and back to 3
)

// The failovers of managed services. The demoted server keeps its connections, and the address moves at the end.
const (
	RedisFailover    Kind = "redis-failover"    // the master becomes a replica of its promoted replica
	PostgresFailover Kind = "postgres-failover" // the primary restarts as a standby of its promoted standby
)

// Kinds lists all kinds, in the order in which reports show them.
var Kinds = []Kind{
	Restart, RestartAll, Crash, Freeze, RedisKill, RedisRestart, RedisFlush, RedisFreeze, PostgresKill, PostgresRestart, PostgresFreeze,
	RedisFailover, PostgresFailover, CutNodes, CutRedis, CutPostgres, SlowNodes, SlowRedis, SlowPostgres, FlagOff, FlagPercent, Scale,
}

// Variants of connection faults.
const (
	Both     = "both"     // data in both directions is lost or late
	Outgoing = "outgoing" // data from Node
	Incoming = "incoming" // data to Node
	Refused  = "refused"  // connections break, and new ones fail
)

// Variants of Crash.
const (
	startImmediately = "and start at once"
	startLater       = "and start later"
)

// Variants of RedisFailover.
const (
	replicaFollows  = "to a master that the old one follows"
	replicaIsolated = "to a master that the old one cannot reach"
)

// Variants of Scale. All but the first also cause a fault in a new node.
const (
	scaleOnly   = ""
	scaleKill   = "and kill a node"
	scaleFreeze = "and freeze a node"
)

// Fault is a fault and where it occurs.
type Fault struct {
	Kind    Kind   `json:"kind"`
	Node    string `json:"node,omitempty"`
	Peer    string `json:"peer,omitempty"` // the other node of CutNodes and SlowNodes
	Variant string `json:"variant,omitempty"`
	Percent int    `json:"percent,omitempty"` // of FlagPercent
}

// String returns a short description.
func (f Fault) String() string {
	parts := []string{string(f.Kind)}
	if f.Node != "" {
		parts = append(parts, f.Node)
	}
	if f.Peer != "" {
		parts = append(parts, "to "+f.Peer)
	}
	if f.Variant != "" {
		parts = append(parts, f.Variant)
	}
	if f.Kind == FlagPercent {
		parts = append(parts, fmt.Sprintf("%d%%", f.Percent))
	}
	return strings.Join(parts, " ")
}

// stopsNodes reports whether faults of this kind stop nodes. They end last, so that nodes start
// when everything else works again.
func (k Kind) stopsNodes() bool {
	return k == Restart || k == RestartAll || k == Crash || k == Scale
}

func (k Kind) isFailover() bool { return k == RedisFailover || k == PostgresFailover }

// targets returns what the fault affects. Concurrent faults have different targets.
func (f Fault) targets() []string {
	switch f.Kind {
	case Restart, Crash, Freeze, FlagOff, FlagPercent:
		return []string{"node " + f.Node}
	case Scale, RestartAll:
		var all []string
		for _, name := range slices.Concat(Nodes, ExtraNodes) {
			all = append(all, "node "+name)
		}
		return all
	case RedisKill, RedisRestart, RedisFlush, RedisFreeze, RedisFailover:
		return []string{"redis"}
	case PostgresKill, PostgresRestart, PostgresFreeze, PostgresFailover:
		return []string{"postgres"}
	case CutRedis, SlowRedis:
		return []string{"redis of " + f.Node}
	case CutPostgres, SlowPostgres:
		return []string{"postgres of " + f.Node}
	}
	return []string{"network of " + f.Node, "network of " + f.Peer}
}

// Round is a set of concurrent faults. Each begins after its delay, and all end together.
type Round struct {
	Faults   []Fault
	Delays   []time.Duration
	Duration time.Duration
}

// maxConcurrent limits the faults of a round.
const maxConcurrent = 3

// Schedule is a random sequence of rounds. Every kind occurs once before any kind occurs again.
type Schedule struct {
	rand     *rand.Rand
	kinds    []Kind
	lease    time.Duration
	upcoming []Kind
}

// NewSchedule returns a schedule of faults of these kinds. It is the same for the same
// arguments. Faults last longer than lease, the LEASE_TTL of the nodes.
func NewSchedule(seed uint64, lease time.Duration, kinds []Kind) *Schedule {
	return &Schedule{rand: rand.New(rand.NewPCG(seed, 0)), kinds: kinds, lease: lease}
}

// Next returns the next round.
func (s *Schedule) Next() Round {
	r := Round{Duration: s.lease*3/2 + time.Duration(s.rand.Int64N(int64(s.lease)*3/2))}
	taken := map[string]bool{}
	for size := 1 + s.rand.IntN(maxConcurrent); len(r.Faults) < size; {
		f, ok := s.next(taken)
		if !ok {
			break
		}
		for _, target := range f.targets() {
			taken[target] = true
		}
		r.Faults = append(r.Faults, f)
		r.Delays = append(r.Delays, time.Duration(s.rand.Int64N(int64(s.lease)/2)))
	}
	return r
}

// Complete reports whether all kinds have occurred equally often.
func (s *Schedule) Complete() bool { return len(s.upcoming) == 0 }

// next returns the next fault whose targets are not taken.
func (s *Schedule) next(taken map[string]bool) (Fault, bool) {
	if len(s.upcoming) == 0 {
		if len(taken) > 0 {
			return Fault{}, false // the next kind belongs to the next round
		}
		s.upcoming = slices.Clone(s.kinds)
		s.rand.Shuffle(len(s.upcoming), func(i, j int) { s.upcoming[i], s.upcoming[j] = s.upcoming[j], s.upcoming[i] })
	}
	for i, k := range s.upcoming {
		f := s.choose(k)
		if slices.ContainsFunc(f.targets(), func(target string) bool { return taken[target] }) {
			continue
		}
		s.upcoming = slices.Delete(s.upcoming, i, i+1)
		return f, true
	}
	return Fault{}, false
}

// choose chooses the nodes and the variant of a fault.
func (s *Schedule) choose(k Kind) Fault {
	f := Fault{Kind: k}
	nodes := s.rand.Perm(len(Nodes))
	switch k {
	case Restart, Freeze, FlagOff:
		f.Node = Nodes[nodes[0]]
	case Scale:
		f.Node, f.Variant = Nodes[nodes[0]], s.oneOf(scaleOnly, scaleKill, scaleFreeze)
	case SlowRedis, SlowPostgres:
		f.Node, f.Variant = Nodes[nodes[0]], s.oneOf(Both, Outgoing, Incoming)
	case Crash:
		f.Node, f.Variant = Nodes[nodes[0]], s.oneOf(startImmediately, startLater)
	case RedisFailover:
		f.Variant = s.oneOf(replicaFollows, replicaIsolated)
	case FlagPercent:
		f.Node, f.Percent = Nodes[nodes[0]], 10+s.rand.IntN(80)
	case CutRedis, CutPostgres:
		f.Node, f.Variant = Nodes[nodes[0]], s.oneOf(Both, Outgoing, Incoming, Refused)
	case CutNodes, SlowNodes:
		f.Node, f.Peer, f.Variant = Nodes[nodes[0]], Nodes[nodes[1]], s.oneOf(Both, Outgoing)
	}
	return f
}

func (s *Schedule) oneOf(variants ...string) string { return variants[s.rand.IntN(len(variants))] }
