package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	"golang.org/x/sync/errgroup"

	"catbird/test/harness"
)

const (
	// chatRelease is the commit that chat compares with, unless Base is set.
	chatRelease = "7100726"
	// chatTail is how long a node works on a message after it was sent: the push query follows after 5 s,
	// and the update of unread counts after 10 s. It is also the shortest round.
	chatTail = 12 * time.Second
	// steadyRate is the number of operations per second in the round that leaves the machine mostly idle.
	steadyRate = 50
)

// chatSystem is a Catbird cluster or JetStream, with its clients.
type chatSystem interface {
	// load sends messages for r.duration.
	load(ctx context.Context, r chatRound) (chatSample, error)
	// used returns the work that the servers have done since they started.
	used(ctx context.Context) (chatCost, error)
}

type chatRound struct {
	duration   time.Duration
	rate       float64 // 0: as fast as possible
	keepUnread bool
}

// chatSample is the result of one round. Delays are from sender to reader, in milliseconds.
type chatSample struct {
	Messages, Seconds, P50, P99 float64
	Failed                      int
	Error                       string
	cost                        chatCost
}

// chatCost is an amount of work. CPU times are in microseconds. tokens counts the statements that
// look up an access token.
type chatCost struct{ statements, tokens, database, nodes, redis float64 }

// chatSide is one kind of round on one system, and its results.
type chatSide struct {
	name    string
	system  chatSystem
	round   chatRound
	samples []chatSample
}

// chat measures conversations in which everybody reads; see [workload.Config.Chat].
func (s *suite) chat(ctx context.Context) (results []result, err error) {
	base, baseDir := cmp.Or(s.Base, chatRelease), s.baseDir
	if baseDir == "" {
		baseDir = s.path("chat-release")
		if err := harness.BuildCommit(ctx, base, baseDir); err != nil {
			return nil, err
		}
	}
	binary, err := s.buildModule(ctx, "jetstream")
	if err != nil {
		return nil, err
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // like catbirdctl load
	var clusters [4]chatCluster
	var js jetStreamChat
	defer func() { err = errors.Join(err, js.close()) }()
	var setup errgroup.Group
	setup.SetLimit(2) // JetStream waits for the disk while the clusters start in turn
	setup.Go(func() error { return js.start(ctx, binary) })
	for i, dir := range []string{s.dir, s.dir, baseDir, baseDir} {
		defer func() { err = errors.Join(err, clusters[i].close()) }()
		setup.Go(func() error { return clusters[i].start(ctx, filepath.Join(dir, "catbird-server"), 1+i%2*2) })
	}
	if err := setup.Wait(); err != nil {
		return nil, err
	}
	full := chatRound{duration: max(s.For, chatTail)}
	one, three := &chatSide{name: "one node", system: &clusters[0], round: full}, &chatSide{name: "three nodes", system: &clusters[1], round: full}
	old := &chatSide{name: "one node of " + base, system: &clusters[2], round: full}
	oldThree := &chatSide{name: "three nodes of " + base, system: &clusters[3], round: full}
	stream := &chatSide{name: "NATS JetStream", system: &js, round: full}
	unread := &chatSide{name: "one node, no read marks", system: one.system, round: chatRound{duration: full.duration, keepUnread: true}}
	sides := []*chatSide{one, old, three, oldThree, unread, stream}
	var order []*chatSide
	for range min(s.Rounds, maxClusterRounds) {
		order = append(order, sides...)
	}
	for _, side := range []*chatSide{one, old, three, stream} {
		steady := &chatSide{name: fmt.Sprintf("%s at %d/s", side.name, steadyRate), system: side.system, round: chatRound{duration: chatTail, rate: steadyRate}}
		sides, order = append(sides, steady), append(order, steady)
	}
	if err := runChatRounds(ctx, order); err != nil {
		return nil, err
	}
	for i := range 2 {
		if v := clusters[i].engine.Ledger().Verify(ctx, clusters[i].engine.Client()); !v.OK() {
			return nil, errors.New(v.Summary())
		}
	}
	for _, side := range sides {
		results = append(results, side.result())
	}
	sizes, err := clusters[0].sizes(ctx)
	return append(append(results, chatTargets(one, three, old, oldThree, unread, stream)...), sizes...), err
}

// runChatRounds runs one round of each side. Neighbors must use different systems: the cost of a round is
// read after the next one, so that it includes the work that follows its last messages. The last side must
// have no such work.
func runChatRounds(ctx context.Context, order []*chatSide) error {
	finishPrevious := func() error { return nil }
	for _, side := range order {
		fmt.Fprintln(os.Stderr, " ", side.name)
		before, err := side.system.used(ctx)
		if err != nil {
			return err
		}
		sample, err := side.system.load(ctx, side.round)
		if err := errors.Join(err, finishPrevious()); err != nil {
			return err
		}
		finishPrevious = func() error {
			after, err := side.system.used(ctx)
			n := max(sample.Messages, 1)
			sample.cost = chatCost{
				(after.statements - before.statements) / n, (after.tokens - before.tokens) / n, (after.database - before.database) / n,
				(after.nodes - before.nodes) / n, (after.redis - before.redis) / n,
			}
			side.samples = append(side.samples, sample)
			return err
		}
	}
	return finishPrevious()
}

func perSecond(s chatSample) float64   { return s.Messages / s.Seconds }
func statements(s chatSample) float64  { return s.cost.statements }
func databaseCPU(s chatSample) float64 { return s.cost.database }

func (c *chatSide) values(of func(chatSample) float64) (values []float64) {
	for _, s := range c.samples {
		values = append(values, of(s))
	}
	return values
}

func (c *chatSide) median(of func(chatSample) float64) float64 { return median(c.values(of)) }

// result returns the figures of a side. It fails if a request has failed.
func (c *chatSide) result() result {
	failed, first := 0, ""
	for _, s := range c.samples {
		failed, first = failed+s.Failed, cmp.Or(first, s.Error)
	}
	cost := fmt.Sprintf("server %.0f µs", c.median(func(s chatSample) float64 { return s.cost.nodes }))
	if c.median(statements) > 0 {
		cost += fmt.Sprintf(", PostgreSQL %.0f µs, Redis %.0f µs, %.2f statements (%.2f for tokens)",
			c.median(databaseCPU), c.median(func(s chatSample) float64 { return s.cost.redis }), c.median(statements),
			c.median(func(s chatSample) float64 { return s.cost.tokens }))
	}
	return result{
		Name: c.name, Catbird: samples{rates: c.values(perSecond)}.String(), Target: "none", Met: failed == 0,
		Notes: fmt.Sprintf("delay p50 %.1f ms, p99 %.1f ms; per message: %s; errors %d %s",
			c.median(func(s chatSample) float64 { return s.P50 }), c.median(func(s chatSample) float64 { return s.P99 }), cost, failed, first),
	}
}

// chatTargets compares the sides.
func chatTargets(one, three, old, oldThree, unread, stream *chatSide) (results []result) {
	ratio := func(what string, of func(chatSample) float64, ours, baseline *chatSide) result {
		a, b := ours.median(of), baseline.median(of)
		return result{Name: what + ", " + ours.name + " / " + baseline.name, Catbird: fmt.Sprintf("%.0f", a), Baseline: fmt.Sprintf("%.0f", b), Ratio: a / b}
	}
	faster := func(ours, baseline *chatSide, target float64) result {
		r := ratio("messages per second", perSecond, ours, baseline)
		r.Target, r.Met = fmt.Sprintf(">= %g", target), r.Ratio >= target
		return r
	}
	cheaper := func(ours, baseline *chatSide, target float64) result {
		r := ratio("PostgreSQL's µs", databaseCPU, ours, baseline)
		r.Target, r.Met = fmt.Sprintf("<= %g", target), r.Ratio <= target
		return r
	}
	for _, pair := range [][2]*chatSide{{one, old}, {three, oldThree}} {
		n := pair[0].median(statements)
		results = append(results, result{
			Name: "statements per message, " + pair[0].name, Catbird: fmt.Sprintf("%.2f", n), Baseline: fmt.Sprintf("%.2f", pair[1].median(statements)),
			Target: "<= 4", Met: n <= 4,
		}, cheaper(pair[0], pair[1], .2), faster(pair[0], pair[1], 3))
	}
	return append(results, cheaper(one, unread, 2), faster(one, stream, 2), faster(three, one, .8))
}
