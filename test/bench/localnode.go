package main

import (
	"context"
	"errors"
	"fmt"

	catbird "catbird/clients/go"
	"catbird/test/harness"
	"catbird/test/servers"
)

// localNode is a node in this process, with its own PostgreSQL.
type localNode struct {
	cluster  *harness.Cluster
	postgres *servers.Server
	api      *catbird.Client
}

// startLocalNode starts a node and waits until it is ready. The caller must close it.
func startLocalNode(ctx context.Context) (*localNode, error) {
	postgres, err := servers.StartPostgres()
	if err != nil {
		return nil, fmt.Errorf("start PostgreSQL: %w", err)
	}
	n := &localNode{postgres: postgres, cluster: harness.NewCluster(harness.Config{Env: []string{
		"DATABASE_URL=" + postgres.URL(), "ENABLE_ACTOR_SYSTEM=true", "ENFORCE_LXM=false", "ENFORCE_JTI=false", "RATE_LIMIT_RPS=0",
		"LOG_LEVEL=error,app=info",
	}})}
	started, err := n.cluster.Start(ctx, harness.NodeConfig{Name: "bench"})
	if err == nil {
		n.api, err = catbird.New(catbird.Config{BaseURLs: []string{started.URL}, Token: reusableToken})
	}
	if err != nil {
		return nil, errors.Join(err, n.close())
	}
	return n, nil
}

func (n *localNode) close() error {
	defer n.postgres.Close()
	if n.api != nil {
		n.api.Close()
	}
	return n.cluster.Close(context.Background())
}

// reusableToken returns a service token for did. Nodes accept it repeatedly and for any method if
// they run with ENFORCE_JTI=false and ENFORCE_LXM=false.
func reusableToken(did, _ string) (string, error) { return harness.Token(harness.Secret, did) }
