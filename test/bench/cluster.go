package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/test/harness"
)

const (
	// A round includes at least one update of the unread counts.
	minClusterRound  = 15 * time.Second
	maxClusterRounds = 3
)

// threeNodes measures one node against three.
func (s *suite) threeNodes(ctx context.Context) ([]result, error) {
	return s.compareClusters(ctx, clusterLoad{members: 10})
}

// threeNodesWithSubscribers is like threeNodes, but every member receives live events from one of the nodes.
func (s *suite) threeNodesWithSubscribers(ctx context.Context) ([]result, error) {
	return s.compareClusters(ctx, clusterLoad{members: 3, subscribed: true})
}

// clusterLoad is 64 clients that send 1 KiB messages to 1,000 conversations, at all nodes in turn.
type clusterLoad struct {
	members     int
	subscribed  bool
	followOwner bool // requests go to the owner that the last response has named
	round       time.Duration
}

func (s *suite) compareClusters(ctx context.Context, load clusterLoad) (results []result, err error) {
	base, baseDir, err := s.baseline(ctx)
	if err != nil {
		return nil, err
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // like catbirdctl load
	load.round = s.window(minClusterRound)
	hinted := load
	hinted.followOwner = true
	var sides []*clusterSide
	for _, c := range []struct {
		dir   string
		nodes int
		load  clusterLoad
	}{{s.dir, 1, load}, {s.dir, 3, load}, {s.dir, 3, hinted}, {baseDir, 3, hinted}} {
		side := &clusterSide{}
		defer func() { err = errors.Join(err, side.close()) }()
		if err := side.start(ctx, filepath.Join(c.dir, "catbird-server"), c.nodes, c.load); err != nil {
			return nil, err
		}
		sides = append(sides, side)
	}
	for range min(s.Rounds, maxClusterRounds) {
		for _, side := range sides {
			if err := side.measure(ctx); err != nil {
				return nil, err
			}
		}
	}
	for _, side := range sides {
		if v := side.engine.Ledger().Verify(ctx, side.engine.Client()); !v.OK() {
			return nil, errors.New(v.Summary())
		}
	}
	one, three, direct, old := sides[0], sides[1], sides[2], sides[3]
	forwarded := compare("three nodes / one", 0, three.samples, one.samples)
	if !load.subscribed {
		forwarded = forwarded.require(atLeast(.55), forwarded.Ratio).aim(atLeast(.8), forwarded.Ratio)
	}
	return []result{
		compare("three nodes with Catbird-Owner / three of "+base, keptShare, direct.samples, old.samples),
		forwarded,
		compareWithGoal("three nodes with Catbird-Owner / one", .8, direct.samples, one.samples),
		compareDatabaseCPU("PostgreSQL's CPU per message, three nodes / one", 1.5, three, one),
		compareDatabaseCPU("the same with Catbird-Owner", 1.5, direct, one),
		compareDatabaseCPU("the same for three of "+base, 0, old, one),
	}, nil
}

func compareDatabaseCPU(name string, goal float64, ours, baseline *clusterSide) result {
	r := result{
		Name: name, Catbird: ours.cost(), Baseline: baseline.cost(), Target: "none", Valid: true,
		Ratio: median(ours.databaseCPU) / median(baseline.databaseCPU),
	}
	if goal > 0 {
		return r.aim(atMost(goal), r.Ratio)
	}
	return r
}

// clusterSide is a cluster with its own PostgreSQL and Redis, its clients, and the results of its rounds.
type clusterSide struct {
	bed         *testbed
	db          *pgx.Conn
	engine      *workload.Engine
	api         *catbird.Client // opens the subscriptions
	subscribers []*catbird.Events
	readers     sync.WaitGroup

	mu        sync.Mutex
	latencies []float64 // of the current round, in milliseconds
	events    atomic.Int64

	samples
	nodeCPU, databaseCPU []float64 // microseconds per message
	batch                []float64 // messages per transaction
	deliveries           []float64 // events per message
}

func (c *clusterSide) cost() string {
	text := fmt.Sprintf("%.0f µs (nodes %.0f µs, %.1f per transaction", median(c.databaseCPU), median(c.nodeCPU), median(c.batch))
	if len(c.subscribers) > 0 {
		text += fmt.Sprintf(", %.1f events", median(c.deliveries))
	}
	return text + ")"
}

func (c *clusterSide) start(ctx context.Context, binary string, nodes int, load clusterLoad) (err error) {
	if c.bed, err = startTestbed(ctx, binary, []string{"a", "b", "c"}[:nodes]...); err != nil {
		return err
	}
	if c.db, err = pgx.Connect(ctx, c.bed.postgres.URL()); err != nil {
		return fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	var urls []string
	for _, n := range c.bed.Nodes() {
		urls = append(urls, "http://"+n.ClientAddr())
	}
	c.engine, err = workload.New(workload.Config{
		BaseURLs: urls, Token: catbird.HS256([]byte(harness.Secret), ""), FollowOwner: load.followOwner,
		Conversations: reduced(1000), Members: load.members, Mix: workload.Mix{workload.SendMessage: 1},
		Clients: 64, Duration: load.round, Observe: c.observe,
		HTTP: &http.Client{Transport: workload.NewTransport()}, // like catbirdctl load
	})
	if err != nil {
		return err
	}
	if c.api, err = catbird.New(catbird.Config{BaseURLs: urls, Token: reusableToken}); err != nil {
		return err
	}
	if err := c.engine.Prepare(ctx); err != nil {
		return err
	}
	work, workCtx := errgroup.WithContext(ctx)
	work.SetLimit(32)
	for _, g := range c.engine.Groups() {
		work.Go(func() error { return c.join(workCtx, g, load.subscribed) })
	}
	return errors.Join(work.Wait(), c.engine.SendToEach(ctx))
}

// join creates the members' sessions, and their subscriptions if subscribed is set.
func (c *clusterSide) join(ctx context.Context, g *workload.Group, subscribed bool) error {
	if err := g.Accept(ctx, c.engine.Client()); err != nil || !subscribed {
		return err
	}
	for _, did := range g.Members {
		conn, err := c.api.As(did).OpenEvents(context.WithoutCancel(ctx))
		if err != nil {
			return fmt.Errorf("subscribe: %w", err)
		}
		c.mu.Lock()
		c.subscribers = append(c.subscribers, conn)
		c.mu.Unlock()
		c.readers.Go(func() {
			for e, err := conn.Next(); err == nil; e, err = conn.Next() {
				if e.Kind == catbird.EventMessage {
					c.events.Add(1)
				}
			}
		})
	}
	return nil
}

func (c *clusterSide) observe(o workload.Operation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if o.Err != nil {
		c.errors++
		c.firstErr = cmp.Or(c.firstErr, o.Err.Error())
		return
	}
	c.latencies = append(c.latencies, millis(o.Done.Sub(o.Sent)))
}

// measure runs one round, and records its results.
func (c *clusterSide) measure(ctx context.Context) error {
	before, err := c.counters(ctx)
	if err != nil {
		return err
	}
	c.latencies = nil
	start := time.Now()
	c.engine.Load(ctx)
	elapsed := time.Since(start)
	after, err := c.counters(ctx)
	n := float64(len(c.latencies))
	c.rates, c.p99 = append(c.rates, n/elapsed.Seconds()), append(c.p99, quantile(c.latencies, .99))
	c.nodeCPU = append(c.nodeCPU, (after.nodeMillis-before.nodeMillis)*1e3/n)
	c.databaseCPU = append(c.databaseCPU, (after.databaseMillis-before.databaseMillis)*1e3/n)
	c.batch = append(c.batch, n/(after.transactions-before.transactions))
	c.deliveries = append(c.deliveries, (after.events-before.events)/n)
	return errors.Join(err, execSQL(ctx, c.bed.postgres.URL(), "CHECKPOINT")) // otherwise the next side would wait for this disk I/O
}

type clusterCounters struct{ nodeMillis, databaseMillis, transactions, events float64 }

func (c *clusterSide) counters(ctx context.Context) (total clusterCounters, err error) {
	total.events = float64(c.events.Load())
	for _, n := range c.bed.Nodes() {
		used, err := cpuTime(ctx, n.ClientAddr(), c.db)
		if err != nil {
			return total, err
		}
		transactions, err := readMetric(n.ClientAddr(), "journal_batch_units_count")
		if err != nil {
			return total, err
		}
		total.nodeMillis, total.databaseMillis, total.transactions = total.nodeMillis+used[0], used[1], total.transactions+transactions
	}
	return total, nil
}

func (c *clusterSide) close() (err error) {
	for _, conn := range c.subscribers {
		conn.Close()
	}
	c.readers.Wait()
	if c.api != nil {
		c.api.Close()
	}
	if c.engine != nil {
		c.engine.Close()
	}
	if c.db != nil {
		err = c.db.Close(context.Background())
	}
	if c.bed != nil {
		err = errors.Join(err, c.bed.close())
	}
	return err
}
