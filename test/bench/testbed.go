package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/test/harness"
	"catbird/test/servers"
)

// leaseTTL is the LEASE_TTL of a testbed, which is the server's default.
const leaseTTL = 5 * time.Second

// testbed is a cluster of server processes behind a load balancer, with its own PostgreSQL and Redis.
type testbed struct {
	*harness.Cluster
	postgres, redis *servers.Server
	api             *catbird.Client // sends through the load balancer
}

// onCluster returns a benchmark that runs measure on a new testbed with these nodes.
func onCluster(measure func(*suite, context.Context, *testbed) ([]result, error), names ...string) func(*suite, context.Context) ([]result, error) {
	return func(s *suite, ctx context.Context) (results []result, err error) {
		c, err := startTestbed(ctx, s.path("catbird-server"), names...)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, c.close()) }()
		return measure(s, ctx, c)
	}
}

// startTestbed starts one node for each name and waits until they agree on the ring. The caller
// must close the testbed.
func startTestbed(ctx context.Context, binary string, names ...string) (*testbed, error) {
	postgres, err := servers.StartPostgresWith("shared_preload_libraries=pg_stat_statements") // for idle-traffic
	if err != nil {
		return nil, fmt.Errorf("start PostgreSQL: %w", err)
	}
	redis, err := servers.StartRedis()
	if err != nil {
		postgres.Close()
		return nil, fmt.Errorf("start Redis: %w", err)
	}
	c := &testbed{postgres: postgres, redis: redis}
	c.Cluster = harness.NewCluster(harness.Config{Program: binary, BalancerInterval: 100 * time.Millisecond, Env: []string{
		"DATABASE_URL=" + postgres.URL(), "REDIS_URL=" + redis.URL(), "CLUSTER_SECRET=" + harness.ClusterSecret,
		"ENFORCE_LXM=false", "ENFORCE_JTI=false", "ENABLE_ACTOR_SYSTEM=true", "LEASE_TTL=" + leaseTTL.String(), "DRAIN_DELAY=500ms",
		"ACTOR_MAX=200000", "RATE_LIMIT_RPS=0", "CONVERSATION_QUOTA=0",
	}})
	c.api, err = catbird.New(catbird.Config{BaseURLs: []string{"http://balancer"}, HTTP: &http.Client{Transport: c.Balancer}, Token: reusableToken})
	if err == nil {
		err = c.startNodes(ctx, nil, names)
	}
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

// startNodes starts nodes, and waits until they agree on the ring if there are several.
func (c *testbed) startNodes(ctx context.Context, settings, names []string) error {
	for _, name := range names {
		if _, err := c.Start(ctx, harness.NodeConfig{Name: name, Env: settings}); err != nil {
			return err
		}
	}
	if len(names) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, harness.DefaultTimeout)
	defer cancel()
	return c.AwaitAgreement(ctx)
}

func (c *testbed) close() error {
	defer c.postgres.Close()
	defer c.redis.Close()
	return c.Close(context.Background())
}

// idleMember is the only member of the conversations that insertConvos creates.
const idleMember = "did:plc:aaaaaaaaaaaaaaaaaaaaaaaa"

// insertConvos writes conversations directly to the database, which is faster than the API.
func (c *testbed) insertConvos(ctx context.Context, count int) (ids []string, err error) {
	for i := range count {
		ids = append(ids, convoID(i))
	}
	return ids, execSQL(ctx, c.postgres.URL(), `WITH c AS (
			INSERT INTO conversations (id, creator_did, current_epoch, created_at, updated_at, catbird_seq, catbird_fence, catbird_folded_seq,
				catbird_messages, catbird_legacy_rows)
			SELECT id, $2, 0, now(), now(), 0, 0, 0, 0, false FROM unnest($1::text[]) id RETURNING id)
		INSERT INTO members (convo_id, member_did, joined_at, catbird_own, catbird_read) SELECT id, $2, now(), 0, 0 FROM c`, ids, idleMember)
}

// activate reads the epoch of conversations from insertConvos, so that their owners load them.
func (c *testbed) activate(ctx context.Context, ids []string) error {
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(64)
	for _, id := range ids {
		work.Go(func() error {
			_, err := c.api.As(idleMember).GetEpoch(ctx, id)
			return err
		})
	}
	if err := work.Wait(); err != nil {
		return fmt.Errorf("activate %d conversations: %w", len(ids), err)
	}
	return nil
}

// loadConvos is the number of conversations that startLoad sends messages to.
const loadConvos = 200

// startLoad sends small messages to new conversations through the load balancer, without retries.
// stop ends the load, verifies that every acknowledged message is stored, and returns all requests.
func (c *testbed) startLoad(ctx context.Context, clients int) (stop func() ([]workload.Operation, error), err error) {
	var mu sync.Mutex
	var requests []workload.Operation
	e, err := workload.New(workload.Config{
		BaseURLs: []string{"http://balancer"}, HTTP: &http.Client{Transport: c.Balancer}, Token: catbird.HS256([]byte(harness.Secret), ""),
		Conversations: reduced(loadConvos), Members: 10, Mix: workload.Mix{workload.SendMessage: 1}, MessageBytes: 256,
		Clients: clients, Attempts: 1, Duration: 10 * time.Minute,
		Observe: func(o workload.Operation) {
			mu.Lock()
			defer mu.Unlock()
			requests = append(requests, o)
		},
	})
	if err != nil {
		return nil, err
	}
	if err := e.Prepare(ctx); err != nil {
		return nil, err
	}
	var running sync.WaitGroup
	running.Go(func() { e.Load(ctx) })
	return sync.OnceValues(func() ([]workload.Operation, error) {
		e.Stop()
		running.Wait()
		if v := e.Ledger().Verify(ctx, e.Client()); !v.OK() {
			return nil, errors.New(v.Summary())
		}
		return requests, nil
	}), nil
}

// readMetric returns the value of an unlabeled metric from the node at addr.
func readMetric(addr, name string) (float64, error) {
	res, err := http.Get("http://" + addr + "/metrics")
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	var b bytes.Buffer
	if _, err := b.ReadFrom(res.Body); err != nil {
		return 0, err
	}
	for line := range strings.SplitSeq(b.String(), "\n") {
		if v, ok := strings.CutPrefix(line, name+" "); ok {
			return strconv.ParseFloat(v, 64)
		}
	}
	return 0, fmt.Errorf("no metric %s", name)
}
