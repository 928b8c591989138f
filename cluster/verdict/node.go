package verdict

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"catbird/cluster/membership"
	"catbird/persistence"
)

// Report is what a node saves about itself. Nodes of other releases read it, so its fields keep their meaning.
type Report struct {
	Version        string `json:"version"`
	State          string `json:"state"` // the name of a [membership.State]
	ActorsEnabled  bool   `json:"actorsEnabled"`
	RolloutPercent int    `json:"rolloutPercent"`
	// Settings has the values of the settings that must be the same on all nodes. A value that begins with [Hidden] is
	// a digest.
	Settings map[string]string `json:"settings"`
	// Accepts lists, for each secret that can be rotated, the digests of the values that the node accepts. The node
	// itself uses the first value.
	Accepts map[string][]string `json:"accepts,omitempty"`
	// Process distinguishes a node that has started again from one that has only replaced its session.
	Process string `json:"process,omitempty"`
	// Restarting is true shortly after the node's state has changed.
	Restarting bool `json:"restarting,omitempty"`
	// Yielded is true if the node has had to wait for an older one, and has still met no other node.
	Yielded bool `json:"yielded,omitempty"`
	// PausedPercent is the share of the last pauseWindow in which the node did not run, or 0 if that is harmless.
	PausedPercent int `json:"pausedPercent,omitempty"`
	// Unseen has the nodes with a live session that are not in this node's gossip. The value is true if the node has
	// been missing for longer than a start or a crash would explain.
	Unseen map[string]bool `json:"unseen,omitempty"`
	// Gossip is the node's gossip address. Database is the identity of its database, which shows that the report is
	// not in a copy of that database.
	Gossip   string `json:"gossip,omitempty"`
	Database uint64 `json:"database,omitempty"`
	// CutOff is true while the node cannot publish its events.
	CutOff bool `json:"cutOff,omitempty"`
	// Connections is how many connections to PostgreSQL the node may open. AllowedConnections is how many PostgreSQL
	// accepts from all nodes together, or 0 if that is unknown.
	Connections        int `json:"connections,omitempty"`
	AllowedConnections int `json:"allowedConnections,omitempty"`
}

// Hidden begins the digest of a setting whose value is not shown.
const Hidden = "#"

// Node is what is known about one node.
type Node struct {
	persistence.NodeRecord
	Report
	// Reports is false if the node has saved no report yet. Report then has only what gossip shows.
	Reports bool
	// Member is true if the node is a gossip member of the node that runs the Monitor.
	Member bool
	// Deaths is how often the node has died and started again, in the last hour and since its last shutdown.
	Deaths int
}

func newNode(r persistence.NodeRecord) Node {
	n := Node{NodeRecord: r}
	n.Reports = json.Unmarshal([]byte(r.Report), &n.Report) == nil && n.State != ""
	return n
}

// follow sets n.Deaths from previous, which is the same node in its previous session.
func (n *Node) follow(previous Node) {
	if previous.Ended && !previous.Expired() || previous.is(membership.Leaving) {
		return
	}
	n.Deaths = previous.Deaths
	if previous.Process != "" && previous.Process != n.Process {
		n.Deaths++
	}
}

// latestSessions returns each node in its latest session. sessions is ordered by their start.
func latestSessions(sessions []Node) []Node {
	latest := map[string]Node{}
	for i := range sessions {
		n := &sessions[i]
		if previous, found := latest[n.Node]; found {
			n.follow(previous)
		}
		latest[n.Node] = *n
	}
	return filter(sessions, func(n Node) bool { return latest[n.Node].ID == n.ID })
}

func (r *Report) setMember(m membership.Member) {
	r.Version, r.State, r.ActorsEnabled, r.RolloutPercent = m.Version, m.State.String(), m.ActorsEnabled, m.RolloutPercent
}

func (n Node) is(s membership.State) bool { return n.State == s.String() }

// Expired reports whether the node's session was ended by another node, and the node had not been drained.
func (n Node) Expired() bool {
	return n.Ended && n.NodeRecord.Report != "" && !n.is(membership.Leaving)
}

// filter returns the nodes for which keep returns true.
func filter(nodes []Node, keep func(Node) bool) []Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return !keep(n) })
}

func contains(nodes []Node, name string) bool {
	return slices.ContainsFunc(nodes, func(n Node) bool { return n.Node == name })
}

// groupBy groups nodes by key, and returns the largest group first. Groups of equal size, and the nodes within a group,
// keep their order.
func groupBy(nodes []Node, key func(Node) string) (groups [][]Node) {
	index := map[string]int{}
	for _, n := range nodes {
		i, found := index[key(n)]
		if !found {
			i, index[key(n)], groups = len(groups), len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], n)
	}
	slices.SortStableFunc(groups, func(a, b []Node) int { return len(b) - len(a) })
	return groups
}

// maxNames is the largest number of nodes that a finding lists by name.
const maxNames = 5

func names(nodes []Node) string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Node)
	}
	if slices.Sort(all); len(all) > maxNames {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:maxNames], ", "), len(all)-maxNames)
	}
	return strings.Join(all, ", ")
}
