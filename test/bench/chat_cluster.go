package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/test/fakes3"
	"catbird/test/harness"
	"catbird/test/network"
)

const (
	chatConversations = 1000
	chatMembers       = 10
	// pushInterval is the time between two notifications of an account.
	pushInterval = 10 * time.Second
	// warmUp is how long an everyday load takes until its pushes arrive at their full rate.
	warmUp = 2 * pushInterval
)

var nodeNames = [...]string{"a", "b", "c", "d"}

// layout describes the servers of a chatCluster.
type layout struct {
	nodes    int
	settings []string
	embedded bool          // the node uses SQLite
	delay    time.Duration // added to each round trip to PostgreSQL
	cpuShare float64       // the share of a core that each node gets under load; 0 means no limit
	// clustered sets up a single node like those of a cluster.
	clustered bool
}

// chatCluster is a cluster with its own PostgreSQL and Redis, and its clients.
type chatCluster struct {
	bed      *testbed
	env      []string // the environment of each node
	db       *pgx.Conn
	engines  []*workload.Engine
	cpuShare float64  // of the layout
	closers  []func() // these stop the servers that the nodes use

	// urls, transport and audience configure the clients. By default, the clients connect to the client ports of the
	// nodes.
	urls      []string
	transport http.RoundTripper
	audience  string

	notifications string // the name of the metric that counts notifications

	mu                                sync.Mutex
	sample                            chatSample // of the current round
	delays, sends, openings, refusals []float64
}

// startBucket starts a bucket, and returns its settings.
func (c *chatCluster) startBucket() []string {
	bucket, stop := fakes3.Listen()
	c.closers = append(c.closers, stop)
	return []string{"S3_BUCKET=" + fakes3.Name, "S3_ENDPOINT=" + bucket.URL, "S3_ACCESS_KEY_ID=bench", "S3_SECRET_ACCESS_KEY=bench"}
}

// databaseSettings returns the settings that replace the direct connection to PostgreSQL.
func (c *chatCluster) databaseSettings(ctx context.Context, l layout) ([]string, error) {
	if l.embedded {
		return []string{"DATABASE_URL="}, nil
	}
	u, err := url.Parse(c.bed.postgres.URL())
	if err != nil || l.delay == 0 {
		return nil, err
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	proxy := network.OpenProxy(listener, u.Host)
	proxy.DelayRequests(l.delay)
	c.closers, u.Host = append(c.closers, proxy.Close), proxy.Addr()
	return []string{"DATABASE_URL=" + u.String()}, nil
}

// start starts the servers, with the binary in dir. The caller must call close, also after an error.
func (c *chatCluster) start(ctx context.Context, dir string, l layout) (err error) {
	if c.bed, err = startTestbed(ctx, filepath.Join(dir, "catbird-server")); err != nil {
		return err
	}
	database, err := c.databaseSettings(ctx, l)
	if err != nil {
		return err
	}
	c.env = slices.Concat([]string{rateLimit(), "CONVERSATION_QUOTA=10000"}, database, l.settings) // the first two are the defaults
	if c.cpuShare = l.cpuShare; c.cpuShare > 0 {
		c.env = append(c.env, oneThread)
	}
	if err := c.bed.startNodes(ctx, c.env, nodeNames[:l.nodes]); err != nil {
		return err
	}
	if c.db, err = pgx.Connect(ctx, c.bed.postgres.URL()); err != nil {
		return fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	if c.urls == nil {
		for _, n := range c.bed.Nodes() {
			c.urls = append(c.urls, "http://"+n.ClientAddr())
		}
	}
	_, err = c.db.Exec(ctx, "CREATE EXTENSION pg_stat_statements")
	return err
}

// addEngine creates the conversations of a chat with this configuration.
func (c *chatCluster) addEngine(ctx context.Context, cfg workload.Config) error {
	cfg.BaseURLs, cfg.Token, cfg.HTTP = c.urls, catbird.HS256([]byte(harness.Secret), c.audience), &http.Client{Transport: c.transport}
	cfg.ObserveAttempt = c.observeAttempt
	cfg.Chat, cfg.Members, cfg.Duration, cfg.Observe, cfg.ObserveDelivery = true, chatMembers, chatTail, c.observe, c.observeDelivery
	engine, err := workload.New(cfg)
	if err != nil {
		return err
	}
	c.engines = append(c.engines, engine)
	return engine.Prepare(ctx)
}

// addSenders creates conversations for messages of 1 KiB that nobody reads, and starts their members' sessions.
func (c *chatCluster) addSenders(ctx context.Context, cfg workload.Config) error {
	cfg.BaseURLs, cfg.Token, cfg.HTTP = c.urls, catbird.HS256([]byte(harness.Secret), ""), &http.Client{Transport: workload.NewTransport()}
	cfg.Members, cfg.DIDs = chatMembers, workload.EverydayAccounts(cfg.Conversations, chatMembers)
	cfg.Mix, cfg.Duration = workload.Mix{workload.SendMessage: 1}, cmp.Or(cfg.Duration, chatTail)
	engine, err := workload.New(cfg)
	if err != nil {
		return err
	}
	c.engines = append(c.engines, engine)
	if err := engine.Prepare(ctx); err != nil {
		return err
	}
	work, workCtx := errgroup.WithContext(ctx)
	work.SetLimit(32)
	for _, g := range engine.Groups() {
		work.Go(func() error { return g.Accept(workCtx, engine.Client()) })
	}
	return work.Wait()
}

// settle vacuums the database and writes a checkpoint, so that the next round does not measure work that the setup has
// left.
func (c *chatCluster) settle(ctx context.Context) error {
	for _, sql := range []string{"VACUUM ANALYZE", "CHECKPOINT"} {
		if _, err := c.db.Exec(ctx, sql); err != nil {
			return fmt.Errorf("%s: %w", sql, err)
		}
	}
	return nil
}

// setRollout lets actors serve a share of the conversations, on one node after the other.
func (c *chatCluster) setRollout(ctx context.Context, percent int) error {
	for _, n := range c.bed.Nodes() {
		if _, err := c.bed.Admin(n.Name).SetFlags(ctx, new(percent > 0), &percent); err != nil {
			return err
		}
	}
	return nil
}

func isRefusal(status int) bool {
	return status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests
}

func (c *chatCluster) observe(o workload.Operation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sample.Operations++
	var refusal *catbird.Error
	switch {
	case errors.As(o.Err, &refusal) && isRefusal(refusal.Status) && refusal.RetryAfter > 0:
		c.sample.Failed++
		c.sample.Refused++
	case o.Failed():
		c.sample.Failed++
		c.sample.Error = cmp.Or(c.sample.Error, o.Err.Error())
	case o.Err != nil: // a conflict, which does not count as a failure
	case o.Op == workload.SendMessage:
		c.sends = append(c.sends, millis(o.Latency()))
	case o.Op == workload.OpenApp && o.DID != "": // DID is empty if no account was offline
		c.openings = append(c.openings, millis(o.Latency()))
	case o.Op == workload.AnswerPush:
		c.sample.Pushes++
	case o.Op == workload.BackUp:
		c.sample.Backups++
	}
}

func (c *chatCluster) observeAttempt(o catbird.Observation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	count := &requests{}
	switch workload.Op(o.Endpoint) {
	case workload.SendMessage:
		count = &c.sample.sends
	case workload.LeaveConvo:
		count = &c.sample.removals
	default:
	}
	if count.made++; isRefusal(o.Status) {
		count.refused++
		c.refusals, c.sample.lastRefusal = append(c.refusals, millis(o.Duration)), time.Now()
	}
}

func (c *chatCluster) observeDelivery(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.delays = append(c.delays, millis(d))
}

func (c *chatCluster) load(ctx context.Context, r chatRound) (chatSample, error) {
	c.engines[0].Adjust(r.duration, r.rate)
	start := time.Now()
	c.engines[0].Load(ctx)
	return c.takeSample(time.Since(start)), context.Cause(ctx)
}

// takeSample returns what the clients have observed since the last call.
func (c *chatCluster) takeSample(elapsed time.Duration) chatSample {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := c.sample
	out.ended = time.Now()
	out.Seconds, out.P50, out.P99 = elapsed.Seconds(), median(c.delays), quantile(c.delays, .99)
	out.Messages, out.Openings = float64(len(c.sends)), float64(len(c.openings))
	out.SendP95, out.OpeningP95, out.RefusalP99 = quantile(c.sends, .95), quantile(c.openings, .95), quantile(c.refusals, .99)
	c.sample, c.delays, c.sends, c.openings, c.refusals = chatSample{}, nil, nil, nil, nil
	return out
}

// verify compares the logs and the unread counts with what the clients have done.
func (c *chatCluster) verify(ctx context.Context) error {
	for _, engine := range c.engines {
		if v := engine.Ledger().Verify(ctx, engine.Client()); !v.OK() {
			return errors.New(v.Summary())
		}
	}
	return nil
}

// printStatements prints the statements that took the most time, with their cost for each message.
func (c *chatCluster) printStatements(ctx context.Context, messages float64) error {
	var calls, micros, buffers float64
	var text string
	rows, _ := c.db.Query(ctx, `SELECT calls / $1::float8, total_exec_time * 1000 / $1, (shared_blks_hit + shared_blks_read) / $1, query
		FROM pg_stat_statements ORDER BY total_exec_time DESC LIMIT 20`, max(messages, 1)) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&calls, &micros, &buffers, &text}, func() error {
		fmt.Fprintf(os.Stderr, "    %5.2f calls %5.0f µs %6.1f buffers  %.100s\n", calls, micros, buffers, strings.Join(strings.Fields(text), " "))
		return nil
	})
	return err
}

func (c *chatCluster) used(ctx context.Context) (total chatCost, err error) {
	err = c.db.QueryRow(ctx, `SELECT coalesce(sum(calls), 0)::float8 FROM pg_stat_statements`).Scan(&total.statements)
	if err != nil {
		return total, fmt.Errorf("count statements: %w", err)
	}
	if total.database, err = postgresCPU(ctx, c.db); err != nil {
		return total, err
	}
	for i, n := range c.bed.Nodes() {
		seconds, err := readMetric(n.ClientAddr(), "process_cpu_seconds_total")
		if err != nil {
			return total, err
		}
		total.byNode[i], total.nodes = seconds*1e6, total.nodes+seconds*1e6
	}
	if total.notifications, err = c.sumMetric(c.notifications + `{outcome="sent"}`); err != nil {
		return total, err
	}
	total.redis, err = redisCPU(ctx, c.bed.redis.URL())
	return total, err
}

func (c *chatCluster) sumMetric(name string) (sum float64, err error) {
	for _, n := range c.bed.Nodes() {
		v, err := readMetric(n.ClientAddr(), name)
		if err != nil {
			return 0, err
		}
		sum += v
	}
	return sum, nil
}

// redisCPU returns the microseconds of CPU time of a server.
func redisCPU(ctx context.Context, address string) (float64, error) {
	options, err := redis.ParseURL(address)
	if err != nil {
		return 0, err
	}
	client := redis.NewClient(options)
	info, err := client.InfoMap(ctx, "cpu").Result()
	user, userErr := strconv.ParseFloat(info["CPU"]["used_cpu_user"], 64)
	system, systemErr := strconv.ParseFloat(info["CPU"]["used_cpu_sys"], 64)
	if err := cmp.Or(err, userErr, systemErr, client.Close()); err != nil {
		return 0, fmt.Errorf("read the CPU time of Redis: %w", err)
	}
	return (user + system) * 1e6, nil
}

// sizes returns what docs/sizing.md needs besides the cost of a message.
func (c *chatCluster) sizes(ctx context.Context) ([]result, error) {
	var commit, group float64
	err := c.db.QueryRow(ctx, `SELECT (SELECT coalesce(avg(octet_length(ciphertext)), 0)::float8 FROM messages WHERE message_type = 'commit' AND epoch > 1),
		(SELECT avg(octet_length(info) + octet_length(tree))::float8 FROM catbird_groups)`).Scan(&commit, &group)
	if err != nil {
		return nil, fmt.Errorf("read the size of commits: %w", err)
	}
	memory, err := c.sumMetric("process_resident_memory_bytes")
	return []result{
		{Name: "commit", Catbird: fmt.Sprintf("%.0f B", commit), Target: "none", Valid: true},
		{Name: "stored group", Catbird: fmt.Sprintf("%.0f B", group), Target: "none", Valid: true},
		{Name: "memory of one node", Catbird: fmt.Sprintf("%.0f MiB", memory/(1<<20)/float64(len(c.bed.Nodes()))), Target: "none", Valid: true},
	}, err
}

func (c *chatCluster) close() (err error) {
	for _, engine := range c.engines {
		engine.Close()
	}
	if c.db != nil {
		err = c.db.Close(context.Background())
	}
	if c.bed != nil {
		err = errors.Join(err, c.bed.close())
	}
	for _, stop := range c.closers {
		stop()
	}
	return err
}
