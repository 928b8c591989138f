package membership

import (
	"slices"
	"strings"
	"time"
)

// State is the state of a member.
type State uint8

// The states of a member. A node that has stopped is not a member.
const (
	Joining State = iota + 1 // responds, but owns nothing yet
	Ready                    // is in the ring and may own conversations
	Leaving                  // hands its conversations over
)

// String returns the state as operators see it.
func (s State) String() string {
	switch s {
	case Joining:
		return "joining"
	case Ready:
		return "ready"
	case Leaving:
		return "leaving"
	default:
		return "unknown"
	}
}

// memberStates lists all states, for metrics.
var memberStates = [...]State{Joining, Ready, Leaving}

// Member is one node as the others see it.
type Member struct {
	Name string
	// Started is when this incarnation began, by the node's own clock, in
	// microseconds. It is moved forward if necessary, so that it is later than the
	// start of any earlier incarnation.
	Started         time.Time
	State           State
	InternalAddress string // host:port of the internal port
	GossipAddress   string // host:port, UDP and TCP
	ActorsEnabled   bool
	RolloutPercent  int // 0 to 100
	Version         string
	Database        Database
	Service         uint64 // a hash of Config.Service; 0 for release 0.7
}

// View is an immutable list of the members, this node included.
type View struct {
	self    string
	members []Member // sorted by name
	ready   []string // sorted by name
}

// NewView returns the view of the node self. It takes ownership of members, which have distinct names.
func NewView(self string, members []Member) *View {
	slices.SortFunc(members, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	v := &View{self: self, members: members}
	for _, m := range members {
		if m.State == Ready {
			v.ready = append(v.ready, m.Name)
		}
	}
	return v
}

// Members returns all members, ordered by name. The caller must not change the slice.
func (v *View) Members() []Member { return v.members }

// Ready returns the names of the members that may own conversations, in order. The
// caller must not change the slice.
func (v *View) Ready() []string { return v.ready }

// Member returns the member with that name.
func (v *View) Member(name string) (Member, bool) {
	i, ok := slices.BinarySearchFunc(v.members, name, func(m Member, name string) int {
		return strings.Compare(m.Name, name)
	})
	if !ok {
		return Member{}, false
	}
	return v.members[i], true
}

// Self returns this node.
func (v *View) Self() Member {
	m, _ := v.Member(v.self)
	return m
}

// Filter returns a view of this node and the other members for which keep returns true.
func (v *View) Filter(keep func(Member) bool) *View {
	return NewView(v.self, slices.DeleteFunc(slices.Clone(v.members), func(m Member) bool { return m.Name != v.self && !keep(m) }))
}

func (v *View) equal(o *View) bool {
	return v.self == o.self && slices.Equal(v.members, o.members)
}
