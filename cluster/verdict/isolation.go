package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"catbird/cluster/membership"
)

// sees reports whether other is a gossip member according to n's report.
func (n Node) sees(other Node) bool {
	_, unseen := n.Unseen[other.Node]
	return n.Reports && !unseen
}

// meets reports whether n and other see each other in gossip. If other has saved no report, only n's report counts.
func (n Node) meets(other Node) bool { return n.sees(other) && (other.sees(n) || !other.Reports) }

// mainGroup returns the live nodes that count as the cluster. Each node forms a group with the nodes that it meets in
// gossip, and the largest group wins. Among groups of equal size, mainGroup prefers the group that more outside nodes
// see, then the group with more nodes that have finished joining, and then the group of the oldest node.
func mainGroup(live []Node) (main []Node) {
	reachedBy := func(group []Node) int {
		return len(filter(live, func(n Node) bool { return !contains(group, n.Node) && slices.ContainsFunc(group, n.sees) }))
	}
	joined := func(group []Node) int {
		return len(filter(group, func(n Node) bool { return !n.is(membership.Joining) }))
	}
	for _, n := range live {
		group := filter(live, n.meets)
		if len(group) == len(live) {
			return group
		}
		if len(group) > len(main) || len(group) == len(main) && cmp.Or(reachedBy(group)-reachedBy(main), joined(group)-joined(main)) > 0 {
			main = group
		}
	}
	return main
}

// isIsolated reports whether n has been apart from the main group for some time.
func isIsolated(n Node, main []Node) bool {
	return !contains(main, n.Node) && slices.ContainsFunc(main, func(other Node) bool { return other.Unseen[n.Node] || n.Unseen[other.Node] })
}

// gossipSettings are the settings on which nodes must agree in order to find each other in gossip.
var gossipSettings = []string{"CLUSTER_SECRET", "GOSSIP_KEY", "CLUSTER_LABEL"}

func isolation(n Node, main, live []Node) Finding {
	f := Finding{Kind: Isolated, Node: n.Node, Text: fmt.Sprintf("Node %s serves apart from %s", n.Node, names(main))}
	if n.is(membership.Joining) {
		f.Text = fmt.Sprintf("Node %s is not ready, because it cannot join %s", n.Node, names(main))
	}
	reporting := filter(main, func(other Node) bool { return other.Reports })
	comparable := n.Reports && len(reporting) > 0
	var wrong []string
	for _, name := range gossipSettings {
		if comparable && !slices.ContainsFunc(reporting, func(other Node) bool { return other.Settings[name] == n.Settings[name] }) {
			wrong = append(wrong, name)
		}
	}
	const network = "Open TCP and UDP on GOSSIP_PORT between the nodes, and check GOSSIP_ADVERTISE. "
	ownView := "See its side with: catbirdctl nodes --node https://" + n.Address
	switch {
	case len(wrong) > 0 && len(filter(live, func(other Node) bool { return other.Settings[wrong[0]] == n.Settings[wrong[0]] })) >= len(main):
		f.Text += ": they differ in " + strings.Join(wrong, " and ") + ", and either side may be wrong."
		f.Advice = fmt.Sprintf("Compare the settings of %s and of %s with the value that the cluster should have. "+
			"Correct and restart the side that is wrong, and the nodes join by themselves.", n.Node, names(main))
	case len(wrong) > 0:
		f.Text += ": it has another " + strings.Join(wrong, " and ") + "."
		f.Advice = "Give it the value of the other nodes. " + restartAdvice(n)
	case slices.ContainsFunc(main, n.sees):
		f.Text += ": they cannot reach its gossip port."
		f.Advice = "Open TCP and UDP on its GOSSIP_PORT, and check that its GOSSIP_ADVERTISE leads to the address in its GOSSIP_HOST. " + ownView
	case comparable:
		f.Text += ": it cannot reach their gossip port."
		f.Advice = network + ownView
	default:
		f.Text += ": it cannot reach their gossip port, or has another CLUSTER_SECRET, GOSSIP_KEY or CLUSTER_LABEL."
		f.Advice = "Compare these settings. " + network + ownView
	}
	return f
}

func restartAdvice(n Node) string {
	return "Then run systemctl restart catbird-server on its machine, or kubectl delete pod " + n.Node + "."
}

// seniors returns the nodes for which the starting node self must wait while it has met no other node.
//
// A node has yielded if it has already had to wait. Such a node may be the misconfigured one, so no node waits for it.
// If self has yielded, it waits for younger nodes as well as older ones. Otherwise, a rolling restart of the other
// nodes would make it the oldest node, and it would stop waiting.
func seniors(nodes []Node, self string, yielded bool) (found []Node) {
	older := true
	for _, n := range nodes {
		if n.Node == self {
			older = false
		} else if (older || yielded) && !n.Ended && !n.Yielded && !n.is(membership.Leaving) {
			found = append(found, n)
		}
	}
	return found
}
