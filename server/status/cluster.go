package status

import (
	"context"
	"slices"

	"catbird/router/admin"
)

// checkCluster passes on the cluster's verdict, and the problems in the health of its nodes. entry is the status of the
// node that is asked. serving reports whether any node is ready.
func checkCluster(ctx context.Context, node *admin.Client, entry admin.Status) (found []Finding, serving bool) {
	v, err := node.Survey(ctx)
	if err == nil && slices.ContainsFunc(v.Members, func(m admin.Member) bool { return m.Checks == nil }) {
		v, err = node.Survey(ctx) // a node gets only a second to respond
	}
	if err != nil {
		return []Finding{problem("cluster", "The nodes cannot be listed: %v.", err).advise("The log may say why: {log}")}, false
	}
	for _, f := range v.Findings {
		state := Note
		if f.Problem {
			state = Problem
		}
		found = append(found, Finding{Check: "cluster", State: state, Text: f.Text, Advice: f.Advice, topic: f.Kind + " " + f.Node})
	}
	if v.Findings == nil {
		found = append(found, note("cluster", "Release %s cannot find nodes that have died, are isolated or paused, or have other settings.", entry.Version).
			advise("Upgrade a node, and run this command on it."))
	}
	ready := 0
	for _, m := range v.Members {
		if m.State == "ready" {
			ready++
		}
		reported := m.Name == entry.Name && entry.State == "ready" // by the check of its health
		if !reported && m.State != "leaving" && v.ProblemOf(m.Name) == "" {
			found = append(found, checkMember(m, v.Node)...)
		}
	}
	if !slices.ContainsFunc(found, func(f Finding) bool { return f.State == Problem }) {
		found = slices.Insert(found, 0, ok("cluster", "The cluster has %s.", Count(ready, "ready node")))
	}
	return found, ready > 0
}

// checkMember returns the problems in the health of a member, which the node asker has requested.
func checkMember(m admin.Member, asker string) (found []Finding) {
	if m.Checks == nil {
		f := problem("cluster", "Node %s does not respond to %s on its internal port.", m.Name, asker).
			advise("Open INTERNAL_PORT between the nodes, and compare CLUSTER_SECRET. Try it with: {ctl} nodes --node https://%s", m.Address)
		f.topic = "no response " + m.Name
		return []Finding{f}
	}
	for _, f := range checkHealth(*m.Checks) {
		if f.State == Problem {
			f.Check, f.topic, f.Text = "cluster", m.Name+" "+f.topic, "Node "+m.Name+": "+f.Text
			found = append(found, f.advise("See more with: {ctl} status --node https://%s", m.Address))
		}
	}
	return found
}
