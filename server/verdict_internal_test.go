package server

import (
	"slices"
	"strings"
	"testing"

	"catbird/cluster/verdict"
	"catbird/server/config"
)

func TestAcceptedSecretsAreDigests(t *testing.T) {
	got := acceptedSecrets(config.Cluster{Secret: "old, new", GossipKey: "old,new"})
	swapped := acceptedSecrets(config.Cluster{Secret: "new,old", GossipKey: "new,old"})
	for _, name := range []string{"CLUSTER_SECRET", "GOSSIP_KEY"} {
		digests := got[name]
		if len(digests) != 2 || digests[0] == digests[1] || !strings.HasPrefix(digests[0], verdict.Hidden) ||
			!slices.Equal(swapped[name], []string{digests[1], digests[0]}) {
			t.Errorf("%s: got %q, and %q in the other order", name, digests, swapped[name])
		}
	}
}
