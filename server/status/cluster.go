package status

import (
	"context"
	"slices"
	"time"

	"catbird/router/admin"
)

// checkCluster returns the findings of the cluster's verdict, and the problems that the nodes report in their health
// checks. entry is the status of the node that the tool is connected to. serving reports whether any node is ready.
func checkCluster(ctx context.Context, node *admin.Client, entry admin.Status) (found []Finding, serving bool) {
	v, err := node.Cluster(ctx)
	if err == nil && slices.ContainsFunc(v.Members, func(m admin.Member) bool { return m.Checks == nil }) {
		v, err = node.Cluster(ctx) // try once more, because each node gets only a second to respond
	}
	if err != nil {
		return []Finding{problem("cluster", "The nodes cannot be listed: %v.", err).advise("The log may say why: {log}")}, false
	}
	found = append(verdictFindings(v.Findings), checkRollback(v.Members)...)
	ready := 0
	for _, m := range v.Members {
		switch m.State {
		case "ready":
			ready++
		case "leaving":
			found = append(found, note("cluster", "Node %s is drained, or is stopping.", m.Name).
				advise("To make a drained node serve again, run: {ctl} drain --undo %s", m.Name))
		}
	}
	// A node that has died leaves the gossip some seconds before its session ends and the verdict reports it.
	cutOff := entry.State == "joining" || v.ProblemOf(v.Node) == "isolated" // then the absent nodes are not at fault
	vanished := slices.DeleteFunc(slices.Clone(v.Absent), func(m admin.Member) bool { return cutOff || m.State != "ready" })
	for _, m := range (admin.ClusterView{Members: v.Members, Absent: vanished}).Nodes() {
		reported := m.Name == entry.Name && entry.State == "ready" // checkHealth has already reported this node's problems
		kind := v.ProblemOf(m.Name)
		explained := m.Checks == nil && kind != "" && kind != "settings" // the verdict says why it does not respond
		if !reported && !explained && m.State != "leaving" {
			found = append(found, checkMember(m, v.Node)...)
		}
	}
	if ready > 0 && !slices.ContainsFunc(found, func(f Finding) bool { return f.State == Problem }) {
		found = slices.Insert(found, 0, ok("cluster", "The cluster has %s.", Count(ready, "ready node")))
	}
	return found, ready > 0
}

func verdictFindings(verdict []admin.Finding) (found []Finding) {
	for _, f := range verdict {
		state := Note
		if f.Problem {
			state = Problem
		}
		found = append(found, Finding{Check: "cluster", State: state, Text: f.Text, Advice: f.Advice, topic: f.Kind + " " + f.Node})
	}
	return found
}

// checkRollback returns a note if a rollback keeps actors off on all members. If only some members have actors off, the
// cluster's verdict already reports that their flags differ.
func checkRollback(members []admin.Member) []Finding {
	i := slices.IndexFunc(members, func(m admin.Member) bool { return m.Rollback != nil && !m.Rollback.Ended })
	if i < 0 || slices.ContainsFunc(members, func(m admin.Member) bool { return m.ActorsEnabled }) {
		return nil
	}
	return []Finding{note("cluster", "Actors are off on all nodes because of the rollback of %s.", members[i].Rollback.At.UTC().Format(time.RFC3339)).
		advise("To end it, run: {ctl} flags set --all --actor-system")}
}

// checkMember returns the problems in the health check of a member. asker is the node that has requested that check.
func checkMember(m admin.Member, asker string) (found []Finding) {
	if m.Checks == nil {
		f := problem("cluster", "Node %s does not respond to %s.", m.Name, asker).
			advise("It may have just died, so repeat this command in a few seconds. If it runs, open INTERNAL_PORT and GOSSIP_PORT between the nodes, "+
				"and compare CLUSTER_SECRET. Try it with: {ctl} nodes --node https://%s", m.Address)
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
