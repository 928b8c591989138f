package main

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// chatRound is the duration and the rate of one round of load.
type chatRound struct {
	duration time.Duration
	rate     float64 // operations per second; 0: as fast as possible
}

// chatSample is the result of one round. Delays are from sender to reader, in milliseconds.
type chatSample struct {
	Messages, Seconds, P50, P99 float64
	Failed                      int
	Error                       string
	cost                        chatCost // per message

	Operations, Openings, Pushes, Backups float64 // Operations includes the failed ones
	SendP95, OpeningP95, RefusalP99       float64
	Refused                               int // how many of the failed operations got 503 or 429 with Retry-After

	sends, removals    requests
	lastRefusal, ended time.Time
}

// requests counts the attempts to call an endpoint.
type requests struct{ made, refused float64 }

func (r requests) refusedShare() float64 { return r.refused / max(r.made, 1) }

// chatCost is an amount of work. CPU times are in microseconds.
type chatCost struct {
	statements, database, nodes, redis, notifications float64
	byNode                                            [len(nodeNames)]float64 // the parts of nodes
}

// per returns the work since an earlier reading, divided by n messages.
func (c chatCost) per(before chatCost, n float64) chatCost {
	n = max(n, 1)
	for i := range c.byNode {
		c.byNode[i] = (c.byNode[i] - before.byNode[i]) / n
	}
	return chatCost{
		(c.statements - before.statements) / n, (c.database - before.database) / n, (c.nodes - before.nodes) / n,
		(c.redis - before.redis) / n, (c.notifications - before.notifications) / n, c.byNode,
	}
}

// chatSystem is a Catbird cluster or JetStream, with its clients.
type chatSystem interface {
	// load sends messages for r.duration.
	load(ctx context.Context, r chatRound) (chatSample, error)
	// used returns the work that the servers have done since they started.
	used(ctx context.Context) (chatCost, error)
}

// chatSide is a system, and the results of its rounds.
type chatSide struct {
	name    string
	system  chatSystem
	samples []chatSample
}

// figure selects one number from the result of a round.
type figure func(chatSample) float64

func perSecond(s chatSample) float64   { return s.Messages / s.Seconds }
func statements(s chatSample) float64  { return s.cost.statements }
func databaseCPU(s chatSample) float64 { return s.cost.database }
func nodeCPU(s chatSample) float64     { return s.cost.nodes }
func totalCPU(s chatSample) float64    { return s.cost.nodes + s.cost.database + s.cost.redis }
func medianDelay(s chatSample) float64 { return s.P50 }

func (c *chatSide) values(of figure) (values []float64) {
	for _, s := range c.samples {
		values = append(values, of(s))
	}
	return values
}

func (c *chatSide) median(of figure) float64 { return median(c.values(of)) }

// result returns the figures of a side. It fails if a request has failed.
func (c *chatSide) result() result {
	failed, first := 0, ""
	for _, s := range c.samples {
		failed, first = failed+s.Failed, cmp.Or(first, s.Error)
	}
	cost := fmt.Sprintf("server %.0f µs", c.median(nodeCPU))
	if c.median(statements) > 0 {
		cost += fmt.Sprintf(", PostgreSQL %.0f µs, Redis %.0f µs, %.2f statements, %.1f notifications",
			c.median(databaseCPU), c.median(func(s chatSample) float64 { return s.cost.redis }), c.median(statements),
			c.median(func(s chatSample) float64 { return s.cost.notifications }))
	}
	return result{
		Name: c.name, Catbird: samples{rates: c.values(perSecond)}.String(), Target: "none", Valid: failed == 0,
		Notes: fmt.Sprintf("delay p50 %.1f ms, p99 %.1f ms; per message: %s; errors %d %s",
			c.median(medianDelay), c.median(func(s chatSample) float64 { return s.P99 }), cost, failed, first),
	}
}

// against compares a figure with that of another side.
func (c *chatSide) against(baseline *chatSide, what string, of figure) result {
	a, b := c.median(of), baseline.median(of)
	return result{
		Name: what + ", " + c.name + " / " + baseline.name, Catbird: fmt.Sprintf("%.0f", a), Baseline: fmt.Sprintf("%.0f", b), Ratio: a / b,
		Target: "none", Valid: true,
	}
}

// mustKeep is like against, with a requirement for the ratio.
func (c *chatSide) mustKeep(b bound, baseline *chatSide, what string, of figure) result {
	r := c.against(baseline, what, of)
	return r.require(b, r.Ratio)
}
