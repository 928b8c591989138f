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

// idleSpan is how long an idle node is measured, long enough to include the cleanup, which runs once
// a minute.
const idleSpan = 70 * time.Second

// idleTraffic measures P8: the Redis commands and database statements of a node with active
// conversations but without requests.
func (*suite) idleTraffic(ctx context.Context, c *testbed) ([]result, error) {
	const active = 100_000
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
	actors, err := readMetric(a.Clients(), "actor_registry_active_actors")
	if err != nil {
		return nil, err
	}
	w, err := newCounter(ctx, c.postgres.URL(), c.redis.URL())
	if err != nil {
		return nil, err
	}
	defer w.close(ctx)
	c.Balancer.Remove("a")            // readiness probes cause database statements
	ctxwait.Sleep(ctx, 5*time.Second) // until unread counts and leases are written
	if err := w.begin(ctx); err != nil {
		return nil, err
	}
	ctxwait.Sleep(ctx, idleSpan)
	commands, statements, top, err := w.end(ctx)
	if err != nil {
		return nil, err
	}
	perSecond := func(n float64) float64 { return n / idleSpan.Seconds() }
	return []result{{
		Name: "P8 idle node: Redis commands and database statements", Target: "< 10/s each",
		Catbird: fmt.Sprintf("%.1f/s", perSecond(commands)), Baseline: fmt.Sprintf("%.1f/s", perSecond(statements)),
		Met:   perSecond(commands) < 10 && perSecond(statements) < 10 && actors >= float64(active),
		Notes: fmt.Sprintf("%.0f active actors, over %v; most frequent statement: %s", actors, idleSpan, top),
	}}, nil
}

// counter counts the commands of a Redis and the statements of a database.
type counter struct {
	redis    *redis.Client
	db       *pgx.Conn
	commands float64
}

func newCounter(ctx context.Context, databaseURL, redisURL string) (*counter, error) {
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
	return &counter{redis: redis.NewClient(opt), db: conn}, nil
}

func (c *counter) close(ctx context.Context) {
	c.redis.Close()
	c.db.Close(ctx)
}

func (c *counter) begin(ctx context.Context) (err error) {
	if _, err := c.db.Exec(ctx, "SELECT pg_stat_statements_reset()"); err != nil {
		return err
	}
	c.commands, err = c.redisCommands(ctx)
	return err
}

// end returns the numbers since begin, without those of the counter itself, and the most frequent
// statement.
func (c *counter) end(ctx context.Context) (commands, statements float64, most string, err error) {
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
		if most == "" {
			most = fmt.Sprintf("%.1f/s %.60s…", calls/idleSpan.Seconds(), query)
		}
		statements += calls
		return nil
	})
	return now - c.commands - 1, statements, most, err
}

func (c *counter) redisCommands(ctx context.Context) (float64, error) {
	info, err := c.redis.Info(ctx, "stats").Result()
	if err != nil {
		return 0, err
	}
	for line := range strings.SplitSeq(info, "\r\n") {
		if v, ok := strings.CutPrefix(line, "total_commands_processed:"); ok {
			return strconv.ParseFloat(v, 64)
		}
	}
	return 0, errors.New("redis does not return the number of commands")
}
