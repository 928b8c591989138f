package main

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"strings"

	"catbird/internal/workload"
)

const (
	// nodeShare is the share of a core that each node gets. Four such nodes, their clients and PostgreSQL fit on two cores.
	nodeShare = .12
	// Each node adds this load: clients that send as fast as they can, or a share of --rate of the everyday load.
	nodeClients, nodeConversations = 64, 250
	nodeRateShare                  = .1
)

var nodeCounts = []int{1, 2, 4}

// measureNodes measures clusters in turn, each under a load that is proportional to its nodes.
type measureNodes func(s *suite, ctx context.Context, layouts []layout) ([]*chatSide, error)

// nodesUnder returns a benchmark that shows what a node adds, with and without actors. The requirement and the goal
// apply to the work for each second of node CPU with actors, in the largest cluster against one node.
func nodesUnder(measure measureNodes, required, goal float64) func(*suite, context.Context) ([]result, error) {
	return func(s *suite, ctx context.Context) (results []result, err error) {
		defer debug.SetGCPercent(debug.SetGCPercent(400)) // like catbirdctl load
		for _, actors := range []bool{true, false} {
			var layouts []layout
			for _, n := range nodeCounts {
				layouts = append(layouts, layout{nodes: n, cpuShare: nodeShare, clustered: true, settings: []string{fmt.Sprint("ENABLE_ACTOR_SYSTEM=", actors)}})
			}
			sides, err := measure(s, ctx, layouts)
			if err != nil {
				return nil, err
			}
			for i, side := range sides {
				side.name = fmt.Sprintf("%d × %.0f%% of a core, actors %t", nodeCounts[i], 100*nodeShare, actors)
				row := side.result()
				row.Notes = side.cpuShares(nodeCounts[i]) + "; " + row.Notes
				work := side.against(sides[0], "messages for each second of node CPU", perNodeSecond)
				if actors && i == len(sides)-1 {
					work = work.require(atLeast(required), work.Ratio).aim(atLeast(goal), work.Ratio)
				}
				results = append(results, row, work)
			}
		}
		return results, nil
	}
}

func perNodeSecond(s chatSample) float64 { return 1e6 / s.cost.nodes }

// cpuShares describes how much of a core each node has used.
func (c *chatSide) cpuShares(nodes int) string {
	shares := make([]string, nodes)
	for i := range shares {
		shares[i] = fmt.Sprintf("%.1f%%", c.median(func(s chatSample) float64 { return s.cost.byNode[i] * perSecond(s) / 1e4 }))
	}
	return "CPU of each node " + strings.Join(shares, " ")
}

// sendToNodes saturates the nodes with messages that nobody reads. The clients ignore the routing hint.
func (s *suite) sendToNodes(ctx context.Context, layouts []layout) (sides []*chatSide, err error) {
	clusters := make([]chatCluster, len(layouts))
	for i, l := range layouts {
		c := &clusters[i]
		defer func() { err = errors.Join(err, c.close()) }()
		c.notifications, l.settings = "web_push_notifications_total", append(l.settings, "RATE_LIMIT_RPS=0")
		if err := c.start(ctx, s.dir, l); err != nil {
			return nil, err
		}
		err := c.addSenders(ctx, workload.Config{Conversations: l.nodes * reduced(nodeConversations), Clients: l.nodes * nodeClients, Observe: c.observe})
		if err != nil {
			return nil, err
		}
		if err := errors.Join(c.engines[0].SendToEach(ctx), c.settle(ctx)); err != nil {
			return nil, err
		}
		sides = append(sides, &chatSide{name: fmt.Sprint(l.nodes, " nodes"), system: c})
	}
	for range min(s.Rounds, maxClusterRounds) {
		for i, side := range sides {
			end := clusters[i].throttle(ctx)
			err := runOnlineRounds(ctx, []*chatSide{side}, s.window(chatTail))
			if end(); err != nil {
				return nil, err
			}
		}
	}
	for i := range clusters {
		err = errors.Join(err, clusters[i].verify(ctx))
	}
	return sides, err
}

// everydayOnNodes sends the everyday load at a fixed rate, because saturated nodes would refuse all but its messages.
func (s *suite) everydayOnNodes(ctx context.Context, layouts []layout) (sides []*chatSide, err error) {
	var clusters []*everyday
	for _, l := range layouts {
		e := &everyday{name: fmt.Sprint(l.nodes, " nodes"), dir: s.dir, layout: l, rate: nodeRateShare * s.Rate * float64(l.nodes)}
		clusters, sides = append(clusters, e), append(sides, &e.chatSide)
	}
	results, err := s.runEveryday(ctx, clusters...)
	for _, r := range results {
		if !r.Valid || r.Missed && !brief {
			err = errors.Join(err, fmt.Errorf("%s: %s; %s", r.Name, r.Catbird, r.Notes))
		}
	}
	return sides, err
}
