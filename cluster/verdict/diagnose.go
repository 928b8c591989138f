package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"catbird/cluster/membership"
)

// The kinds of problems. Each has an alert.
const (
	Died     = "died"
	Expired  = "expired"
	Isolated = "isolated"
	Paused   = "paused"
	Settings = "settings"
)

// The kinds of notes.
const (
	Rollout  = "rollout"
	Flags    = "flags"
	Versions = "versions"
	Stale    = "stale"
	Pools    = "pools"
)

var problemKinds = []string{Died, Expired, Isolated, Paused, Settings}

// maxDeaths is the number of crashes in an hour from which a node has a problem, even if it is running now.
const maxDeaths = 3

// Finding is a problem of one node, or a note about the cluster.
type Finding struct {
	Kind string
	Node string // "" for a note
	// Text names the node and the cause. Advice tells the operator what to do next.
	Text, Advice string
}

// IsProblem reports whether the finding needs the operator.
func (f Finding) IsProblem() bool { return slices.Contains(problemKinds, f.Kind) }

// Diagnose returns the problems and notes about nodes. The caller must order nodes by the start of their sessions.
func Diagnose(nodes []Node) (found []Finding) {
	for _, n := range filter(nodes, Node.Expired) {
		found = append(found, expiry(n))
	}
	live := filter(nodes, func(n Node) bool { return !n.Ended })
	main := mainGroup(live)
	var serving []Node
	for _, n := range live {
		if n.Deaths >= maxDeaths {
			found = append(found, crashLoop(n))
		}
		switch {
		case n.is(membership.Leaving):
			continue
		case n.PausedPercent > 0: // a paused node also drops out of gossip, so check this before isolation
			found = append(found, pauses(n))
		case isIsolated(n, main):
			found = append(found, isolation(n, main, live))
			n.Settings = maps.Clone(n.Settings) // compare only those that this finding does not cover
			maps.DeleteFunc(n.Settings, func(name, _ string) bool { return slices.Contains(gossipSettings, name) })
		}
		if n.is(membership.Ready) {
			serving = append(serving, n)
		}
	}
	restarting := slices.ContainsFunc(nodes, func(n Node) bool { return isRestarting(n) && (n.Ended || !isIsolated(n, main)) })
	found = append(found, compareSettings(serving, restarting)...)
	return slices.Concat(found, differences(serving), CheckPools(live))
}

// CheckPools returns a note if the nodes together may open more connections than PostgreSQL accepts.
func CheckPools(nodes []Node) []Finding {
	wanted, allowed := 0, 0
	for _, n := range nodes {
		wanted, allowed = wanted+n.Connections, max(allowed, n.AllowedConnections)
	}
	if allowed == 0 || wanted <= allowed {
		return nil
	}
	return []Finding{{
		Kind: Pools,
		Text: fmt.Sprintf("DATABASE_MAX_CONNECTIONS adds up to %d on %s, but PostgreSQL accepts only %d. "+
			"Under load, a starting node or a backup may get no connection.", wanted, names(nodes), allowed),
		Advice: "Lower DATABASE_MAX_CONNECTIONS, or raise max_connections and any CONNECTION LIMIT of the role or the database.",
	}}
}

func expiry(n Node) Finding {
	if n.Member {
		return Finding{
			Kind: Expired, Node: n.Node,
			Text:   fmt.Sprintf("Node %s is running, but has not renewed its session in the database.", n.Node),
			Advice: "Check its connection to the database. See its errors with: catbirdctl nodes --node https://" + n.Address,
		}
	}
	return Finding{
		Kind: Died, Node: n.Node,
		Text: fmt.Sprintf("Node %s has died, or was stopped while it could not reach the database. It last renewed its session %v ago.",
			n.Node, (n.EndedAgo + n.TTL).Round(time.Second)),
		Advice: fmt.Sprintf("Start it. See why it stopped with systemctl status catbird-server on its machine, or with kubectl logs --previous %[1]s. "+
			"If it is gone for good, run: catbirdctl forget %[1]s", n.Node),
	}
}

func crashLoop(n Node) Finding {
	return Finding{
		Kind: Died, Node: n.Node,
		Text: fmt.Sprintf("Node %s keeps dying: it has started at least %d times in the last hour without a shutdown.", n.Node, n.Deaths),
		Advice: fmt.Sprintf("It may lack memory. See why it stopped with journalctl -u catbird-server on its machine, or with kubectl logs --previous %[1]s. "+
			"When that is fixed, run: catbirdctl forget %[1]s", n.Node),
	}
}

func pauses(n Node) Finding {
	return Finding{
		Kind: Paused, Node: n.Node,
		Text: fmt.Sprintf("Node %s was paused for %d%% of the last %.0f seconds, which slows requests on all nodes.", n.Node, n.PausedPercent, pauseWindow.Seconds()),
		Advice: "Look for a CPU limit, swapping or an overloaded host. Until that is fixed, move its conversations away with: " +
			"catbirdctl drain " + n.Node,
	}
}

// differences returns the notes about flags and versions, which differ for days during a canary.
func differences(nodes []Node) (found []Finding) {
	flags := func(n Node) string {
		if !n.ActorsEnabled {
			return "actors are off"
		}
		return fmt.Sprintf("actors serve %d%%", n.RolloutPercent)
	}
	if text := describeGroups(nodes, flags); text != "" {
		found = append(found, Finding{
			Kind: Flags, Text: "The flags differ: " + text + ".",
			Advice: "Unless this is a canary, make them equal with catbirdctl flags set --all, and in ENABLE_ACTOR_SYSTEM.",
		})
	}
	if text := describeGroups(nodes, func(n Node) string { return n.Version }); text != "" {
		found = append(found, Finding{Kind: Versions, Text: "The versions differ: " + text + ".", Advice: "Unless this is a canary, finish the upgrade."})
	}
	return found
}

// describeGroups says which nodes have which value, or returns "" if all have the same.
func describeGroups(nodes []Node, value func(Node) string) string {
	var parts []string
	for _, group := range groupBy(nodes, value) {
		parts = append(parts, value(group[0])+" on "+names(group))
	}
	if len(parts) < 2 {
		return ""
	}
	return strings.Join(parts, "; ")
}
