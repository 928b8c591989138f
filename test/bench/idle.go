package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"catbird/internal/ctxwait"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"
)

// idleDuration is how long idle-traffic measures. It includes one cleanup, which runs once a minute.
const idleDuration = 70 * time.Second

// idleTraffic measures the Redis commands and database statements of a node with active
// conversations but without requests.
func (*suite) idleTraffic(ctx context.Context, c *testbed) ([]result, error) {
	active := reduced(100_000)
	ids, err := c.insertConvos(ctx, active)
	if err != nil {
		return nil, err
	}
	if err := c.activate(ctx, ids); err != nil {
		return nil, err
	}
	a, err := c.Node("a")
	if err != nil {
		return nil, err
	}
	actors, err := readMetric(a.ClientAddr(), "actor_registry_active_actors")
	if err != nil {
		return nil, err
	}
	traffic, err := newTrafficCounter(ctx, c.postgres.URL(), c.redis.URL())
	if err != nil {
		return nil, err
	}
	defer traffic.close(ctx)
	c.Balancer.Remove("a")                       // readiness probes cause database statements
	ctxwait.Sleep(ctx, shortened(5*time.Second)) // wait for unread counts and leases to be written
	if err := traffic.begin(ctx); err != nil {
		return nil, err
	}
	ctxwait.Sleep(ctx, shortened(idleDuration))
	commands, statements, top, err := traffic.end(ctx)
	if err != nil {
		return nil, err
	}
	perSecond := func(n float64) float64 { return n / idleDuration.Seconds() }
	return []result{{
		Name: "idle node: Redis commands and database statements", Target: "< 10/s each",
		Catbird: fmt.Sprintf("%.1f/s", perSecond(commands)), Baseline: fmt.Sprintf("%.1f/s", perSecond(statements)),
		Valid: actors >= float64(active), Missed: perSecond(commands) >= 10 || perSecond(statements) >= 10,
		Notes: fmt.Sprintf("%.0f active actors, over %v; most frequent statement: %s", actors, idleDuration, top),
	}}, nil
}

// idleCPU compares the CPU time of three nodes without requests with that in the last release. Both run at the same time.
func (s *suite) idleCPU(ctx context.Context) (results []result, err error) {
	base, baseDir, err := s.baseline(ctx)
	if err != nil {
		return nil, err
	}
	var sides [2]chatCluster
	for i, dir := range []string{s.dir, baseDir} {
		c := &sides[i]
		defer func() { err = errors.Join(err, c.close()) }()
		if err := c.start(ctx, dir, layout{nodes: 3}); err != nil {
			return nil, err
		}
		for _, n := range c.bed.Nodes() {
			c.bed.Balancer.Remove(n.Name) // its probes are far more frequent than those of Kubernetes
		}
	}
	read := func() (seconds [2]float64) {
		for i := range sides {
			used, readErr := sides[i].sumMetric("process_cpu_seconds_total")
			seconds[i], err = used, errors.Join(err, readErr)
		}
		return seconds
	}
	ctxwait.Sleep(ctx, shortened(warmUp))
	before, window := read(), s.window(idleDuration)
	ctxwait.Sleep(ctx, window)
	after := read()
	ours, old := (after[0]-before[0])/window.Seconds(), (after[1]-before[1])/window.Seconds()
	r := result{
		Name: "CPU of three idle nodes, now / " + base, Catbird: fmt.Sprintf("%.1f ms/s", 1e3*ours), Baseline: fmt.Sprintf("%.1f ms/s", 1e3*old),
		Ratio: ours / old, Valid: true,
	}
	return []result{r.require(atMost(.5), r.Ratio).aim(atMost(.25), r.Ratio)}, err
}

// trafficCounter counts Redis commands and PostgreSQL statements.
type trafficCounter struct {
	redis    *redis.Client
	db       *pgx.Conn
	commands float64
}

func newTrafficCounter(ctx context.Context, databaseURL, redisURL string) (*trafficCounter, error) {
	opt, err := redis.ParseURL(redisURL)
	if err != nil {
		return nil, err
	}
	conn, err := pgx.Connect(ctx, databaseURL)
	if err != nil {
		return nil, err
	}
	if _, err := conn.Exec(ctx, "CREATE EXTENSION IF NOT EXISTS pg_stat_statements"); err != nil {
		return nil, errors.Join(fmt.Errorf("count statements: %w", err), conn.Close(ctx))
	}
	return &trafficCounter{redis: redis.NewClient(opt), db: conn}, nil
}

func (c *trafficCounter) close(ctx context.Context) {
	c.redis.Close()
	c.db.Close(ctx)
}

func (c *trafficCounter) begin(ctx context.Context) (err error) {
	if _, err := c.db.Exec(ctx, "SELECT pg_stat_statements_reset()"); err != nil {
		return err
	}
	c.commands, err = c.redisCommands(ctx)
	return err
}

// end returns the counts since begin, excluding the counter's own queries, and the most frequent
// statement.
func (c *trafficCounter) end(ctx context.Context) (commands, statements float64, top string, err error) {
	now, err := c.redisCommands(ctx)
	if err != nil {
		return 0, 0, "", err
	}
	rows, err := c.db.Query(ctx, `SELECT calls::float8, regexp_replace(left(query, 400), '\s+', ' ', 'g') FROM pg_stat_statements
		WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database()) AND query NOT LIKE '%pg_stat_statements%'
		ORDER BY calls DESC`)
	if err != nil {
		return 0, 0, "", err
	}
	var calls float64
	var query string
	_, err = pgx.ForEachRow(rows, []any{&calls, &query}, func() error {
		if top == "" {
			top = fmt.Sprintf("%.1f/s %.60s…", calls/idleDuration.Seconds(), query)
		}
		statements += calls
		return nil
	})
	return now - c.commands - 1, statements, top, err
}

func (c *trafficCounter) redisCommands(ctx context.Context) (float64, error) {
	info, err := c.redis.Info(ctx, "stats").Result()
	if err != nil {
		return 0, err
	}
	for line := range strings.SplitSeq(info, "\r\n") {
		if v, ok := strings.CutPrefix(line, "total_commands_processed:"); ok {
			return strconv.ParseFloat(v, 64)
		}
	}
	return 0, errors.New("no total_commands_processed in the output of INFO")
}
