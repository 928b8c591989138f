package main

import (
	"context"
	"errors"
	"net/http"
	"os"
	"sync"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/test/harness"
)

// testbed is a cluster of server processes behind a load balancer.
type testbed struct {
	*harness.Cluster
	dir      string // for the program
	names    []string
	database string
}

// startTestbed starts nodes with these names. If program is "", it builds the server.
func startTestbed(ctx context.Context, program, databaseURL, redisURL string, lease time.Duration, names ...string) (*testbed, error) {
	dir, err := os.MkdirTemp("", "catbird-bench-")
	if err != nil {
		return nil, err
	}
	if program == "" {
		if program, err = harness.BuildServer(ctx, dir); err != nil {
			return nil, errors.Join(err, os.RemoveAll(dir))
		}
	}
	b := &testbed{dir: dir, names: names, database: databaseURL}
	b.Cluster = harness.NewCluster(harness.Config{Program: program, BalancerInterval: 100 * time.Millisecond, Env: []string{
		"DATABASE_URL=" + databaseURL, "REDIS_URL=" + redisURL, "CLUSTER_SECRET=" + harness.ClusterSecret,
		"ENFORCE_LXM=false", "ENFORCE_JTI=false", "ENABLE_ACTOR_SYSTEM=true", "LEASE_TTL=" + lease.String(), "DRAIN_DELAY=500ms",
		"ACTOR_MAX=200000", "RATE_LIMIT_RPS=0",
	}})
	for _, name := range names {
		if _, err := b.Start(ctx, harness.NodeConfig{Name: name}); err != nil {
			return nil, errors.Join(err, b.close())
		}
	}
	return b, nil
}

func (b *testbed) close() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(len(b.names))*harness.DefaultTimeout)
	defer cancel()
	return errors.Join(b.Close(ctx), os.RemoveAll(b.dir))
}

// api returns a client of all nodes.
func (b *testbed) api() (*catbird.Client, error) {
	var urls []string
	for _, n := range b.Nodes() {
		urls = append(urls, "http://"+n.Clients())
	}
	return newClient(urls...)
}

const loadedGroups = 200

// load sends small messages to loadedGroups new conversations through the load balancer, without
// retries. stop ends the load, verifies that every acknowledged message is stored, and returns
// all requests.
func (b *testbed) load(ctx context.Context, clients int) (stop func() ([]workload.Operation, error), err error) {
	var mu sync.Mutex
	var requests []workload.Operation
	e, err := workload.New(workload.Config{
		BaseURLs: []string{"http://balancer"}, HTTP: &http.Client{Transport: b.Balancer}, Token: catbird.HS256([]byte(harness.Secret), ""),
		Conversations: loadedGroups, Members: 10, Mix: workload.Mix{workload.SendMessage: 1}, MessageBytes: 256,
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
