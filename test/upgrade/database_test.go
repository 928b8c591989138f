package upgrade

import (
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

// A node with another database is kept out by the nodes of the last release.
func TestOtherDatabaseAmongNodesOfARelease(t *testing.T) {
	tier.Long(t, "builds a release from git")
	c := startCluster(t, buildRelease(t, lastRelease))
	client := c.Client(t, "a")
	groups := harness.NewGroups(t, client, 12, 2)
	odd := harness.StartUnready(t, harness.Postgres(servers.Postgres(t)), harness.Actors(true),
		harness.InCluster("x", servers.Redis(t), c.Nodes()[0].GossipAddr()))
	harness.Await(t, "the node to name the cause", func() bool {
		_, _, body := harness.Get(t, odd.URL+"/health")
		return strings.Contains(body, "another database than its cluster (a, b, c)")
	})
	for _, g := range groups {
		if _, err := client.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte{1}}); err != nil {
			t.Error(err)
		}
	}
}
