package main

import (
	"strings"
	"testing"
	"time"

	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
	"catbird/test/tier"
)

func TestStatusNamesEveryProblemOfANode(t *testing.T) {
	tier.Long(t, "a differing setting is a problem after 20 seconds")
	t.Parallel()
	proxy, proxied := network.ProxyURL(t, servers.Redis(t))
	defer proxy.Restore()
	p := startProcesses(t)
	a := p.start("a")
	p.start("b", "REDIS_URL="+proxied)
	proxy.Cut()
	p.expect(time.Now(), []*harness.Node{a}, exitCheckFailed, "^problem: Node b has settings.*REDIS_URL", "^problem: Node b: .*Redis does not respond")
}

func TestStatusStaysRedAfterAKill(t *testing.T) {
	t.Parallel()
	p := startProcesses(t, "LEASE_TTL=10s")
	a := p.start("a")
	p.start("b")
	p.expect(time.Now(), []*harness.Node{a}, exitOK)
	p.must(p.Kill("b"))
	absent := false
	harness.Await(t, "b to be reported as dead", func() bool {
		_, nodes := p.run(a, "nodes")
		absent = absent || strings.Contains(nodes, "not a member")
		code, out := p.run(a, "status", "--urgent")
		if code != exitCheckFailed {
			t.Fatalf("status exits with %d after a kill:\n%s", code, out)
		}
		return strings.Contains(out, "Node b has died")
	})
	if !absent {
		t.Error("b has not left the gossip before its session ended")
	}
}
