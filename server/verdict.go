package server

import (
	"context"
	"maps"
	"slices"
	"strings"

	"catbird/cluster/verdict"
	"catbird/conversation"
	"catbird/router/admin"
	"catbird/server/config"
)

// Check implements [admin.Verdicts].
func (n adminNode) Check(ctx context.Context) (v admin.Verdict) {
	v.Findings = []admin.Finding{}
	var nodes []verdict.Node
	var findings []verdict.Finding
	if n.cluster.Monitor != nil {
		nodes, findings = n.cluster.Monitor.Check(ctx)
	} else {
		alone := verdict.Node{Node: n.cfg.Cluster.NodeName}
		n.completeReport(&alone.Report)
		findings = verdict.CheckPools([]verdict.Node{alone})
	}
	for _, f := range findings {
		v.Findings = append(v.Findings, admin.Finding{Kind: f.Kind, Node: f.Node, Problem: f.IsProblem(), Text: f.Text, Advice: f.Advice})
	}
	for _, other := range nodes {
		if other.Member || other.Ended && !other.Expired() {
			continue
		}
		m := admin.Member{
			Name: other.Node, Address: other.Address, State: other.State, Version: other.Version,
			ActorsEnabled: other.ActorsEnabled, RolloutPercent: other.RolloutPercent,
		}
		if other.Ended {
			m.State = Gone.String()
		}
		v.Absent = append(v.Absent, m)
	}
	v.Variants = variants(nodes)
	return v
}

// completeReport is [verdict.Config.Complete].
func (s *Server) completeReport(r *verdict.Report) {
	r.CutOff, r.Connections, r.AllowedConnections = s.events.CutOff(), s.cfg.Database.MaxConnections, s.store.Stats().Allowed
}

// variants returns [admin.Verdict.Variants]. It replaces the digests with numbers, because a digest would let a reader
// check a guess of the secret value.
func variants(nodes []verdict.Node) map[string]map[string]int {
	digests, numbers := map[string][]string{}, map[string]map[string]int{}
	for _, n := range nodes {
		for name, value := range n.Settings {
			if n.Ended || !strings.HasPrefix(value, verdict.Hidden) {
				continue
			}
			if numbers[name] == nil {
				numbers[name] = map[string]int{}
			}
			if !slices.Contains(digests[name], value) {
				digests[name] = append(digests[name], value)
			}
			numbers[name][n.Node] = slices.Index(digests[name], value) + 1
		}
	}
	maps.DeleteFunc(numbers, func(name string, _ map[string]int) bool { return len(digests[name]) == 1 })
	return numbers
}

// Forget implements [admin.Verdicts].
func (n adminNode) Forget(ctx context.Context, node string) error {
	hasDied := func(f admin.Finding) bool { return f.Kind == verdict.Died && f.Node == node }
	if !slices.ContainsFunc(n.Check(ctx).Findings, hasDied) {
		return conversation.NewError(conversation.InvalidRequest, "no node of that name has died; catbirdctl nodes lists the nodes")
	}
	return n.store.ForgetNode(ctx, node)
}

// acceptedSecrets returns [verdict.Report.Accepts].
func acceptedSecrets(c config.Cluster) map[string][]string {
	accepted := map[string][]string{}
	for name, values := range map[string]config.Secret{"CLUSTER_SECRET": c.Secret, "GOSSIP_KEY": c.GossipKey} {
		for _, value := range strings.Fields(strings.ReplaceAll(values.Reveal(), ",", " ")) {
			alone := config.Config{Cluster: config.Cluster{Secret: config.Secret(value), GossipKey: config.Secret(value)}}
			accepted[name] = append(accepted[name], alone.Shared()[name])
		}
	}
	return accepted
}
