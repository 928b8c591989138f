package redis

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"catbird/test/servers"
)

// newServer starts a redis-server that is stopped when the test ends.
func newServer(t *testing.T, args ...string) *servers.Server {
	t.Helper()
	s, err := servers.StartRedisWith(args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// startServer is newServer, but returns the port.
func startServer(t *testing.T, args ...string) string {
	t.Helper()
	u, err := url.Parse(newServer(t, args...).URL())
	if err != nil {
		t.Fatal(err)
	}
	return u.Port()
}

// startCluster starts a Redis Cluster of two servers, with half of the slots each,
// and returns its URL.
func startCluster(t *testing.T) string {
	t.Helper()
	var ports, buses [2]string
	var clients []*redis.Client
	for i := range ports {
		_, bus, err := servers.FreeAddress()
		if err != nil {
			t.Fatal(err)
		}
		ports[i], buses[i] = startServer(t, "--cluster-enabled", "yes", "--cluster-port", bus), bus
		client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:" + ports[i]})
		t.Cleanup(func() { _ = client.Close() })
		clients = append(clients, client)
		run(t, client, "CLUSTER", "ADDSLOTSRANGE", i*8192, i*8192+8191)
	}
	run(t, clients[0], "CLUSTER", "SET-CONFIG-EPOCH", 1)
	run(t, clients[1], "CLUSTER", "SET-CONFIG-EPOCH", 2)
	run(t, clients[0], "CLUSTER", "MEET", "127.0.0.1", ports[1], buses[1])
	for _, client := range clients {
		waitFor(t, "the cluster is ready", func() bool {
			info, err := client.ClusterInfo(timeout(t)).Result()
			return err == nil && strings.Contains(info, "cluster_state:ok") && strings.Contains(info, "cluster_slots_assigned:16384")
		})
	}
	return fmt.Sprintf("redis+cluster://127.0.0.1:%s,127.0.0.1:%s", ports[0], ports[1])
}

func run(t *testing.T, client *redis.Client, args ...any) {
	t.Helper()
	if err := client.Do(timeout(t), args...).Err(); err != nil {
		t.Fatalf("%v: %v", args, err)
	}
}
