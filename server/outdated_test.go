package server_test

import (
	"testing"

	"catbird/server"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

func TestNodeOfAnOutdatedRelease(t *testing.T) {
	tier.More(t)
	database, redis := harness.Postgres(servers.Postgres(t)), servers.Redis(t)
	serving := harness.Start(t, database, harness.InCluster("a", redis))
	seed := serving.Server.GossipAddr()
	old := harness.StartWithOptions(t, server.Options{
		Version: "0.6.0", Config: harness.Settings(database, harness.InCluster("old", redis, seed)), Logger: harness.Logger(t),
	})
	awaitBody(t, serving, "/metrics", "\ncluster_members_outdated 1\n")

	starting := harness.StartUnready(t, database, harness.InCluster("b", redis, seed))
	awaitBody(t, starting, "/health", "(old): upgrade all nodes to 0.7 first")
	awaitBody(t, starting, "/health/ready", `"ready":false`)
	awaitBody(t, serving, "/health/ready", `"ready":true`)
	harness.Await(t, "the log line", func() bool { return starting.Logged("this node does not join its cluster") })

	if err := old.Server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	awaitBody(t, starting, "/health/ready", `"ready":true`)
	awaitBody(t, serving, "/metrics", "\ncluster_members_outdated 0\n")
}
