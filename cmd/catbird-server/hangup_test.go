package main

import (
	"syscall"
	"testing"

	"catbird/test/harness"
	"catbird/test/tier"
)

func TestHangupIsLoggedAndIgnored(t *testing.T) {
	tier.More(t)
	t.Parallel()
	c := startNode(t, harness.SQLite(t))
	n, err := c.Node("a")
	check(t, err)
	check(t, n.Signal(syscall.SIGHUP))
	harness.Await(t, "the log line", func() bool { return n.Logged("SIGHUP is ignored") })
	check(t, c.CheckReady(t.Context(), "a"))
	_, err = c.Stop(t.Context(), "a")
	check(t, err)
}
