package main

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"catbird/cluster/dispatch"
	"catbird/internal/workload"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

// actorFault makes each batch of an actor slow, or crash, according to the text of a file.
const actorFault = `package actor

import ("os"; "time")

func fault() {
	switch text, _ := os.ReadFile(os.Getenv("TEST_FAULT_FILE")); string(text) {
	case "slow":
		<-time.After(300 * time.Millisecond)
	case "crash":
		panic("a fault of the test")
	}
}`

// buildWithFault builds the server with actorFault. It returns the binary, and the file that selects the fault.
func buildWithFault(t *testing.T) (binary, selector string) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	binary, selector = filepath.Join(dir, "catbird-server"), filepath.Join(dir, "fault")
	write := func(name, text string) string {
		must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	source, err := os.ReadFile("../../actor/batch.go")
	must(err)
	const line = "if !b.claimWithAppend() {"
	if strings.Count(string(source), line) != 1 {
		t.Fatalf("actor/batch.go no longer has the line %q", line)
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {
		"actor/batch.go": write("batch.go", strings.Replace(string(source), line, "fault(); "+line, 1)),
		"actor/fault.go": write("fault.go", actorFault),
	}})
	must(err)
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-tags=nomsgpack", "-overlay", write("overlay.json", string(overlay)), "-o", binary, "./cmd/catbird-server")
	build.Dir, build.Env = "../..", append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the server: %v\n%s", err, out)
	}
	return binary, selector
}

var tenPercent = dispatch.Flags{ActorSystem: true, RolloutPercent: 10}

// loadedCluster is three processes behind a load balancer, with clients that do not retry. Actors serve 0%.
type loadedCluster struct {
	operatedCluster
	load   *harness.Load
	alerts chan string
	logs   string // a directory

	mu     sync.Mutex
	failed []workload.Operation
}

func startLoadedCluster(t *testing.T, binary, selector string) *loadedCluster {
	c := &loadedCluster{logs: t.TempDir()}
	var url string
	url, c.alerts = receiveAlerts(t)
	c.operatedCluster = operatedCluster{harness.NewCluster(harness.Config{Program: binary, LogDir: c.logs, BalancerInterval: 100 * time.Millisecond, Env: []string{
		"DATABASE_URL=" + servers.Postgres(t), "DATABASE_MAX_CONNECTIONS=12", "REDIS_URL=" + servers.Redis(t), "ALERT_URL=" + url,
		"ENABLE_ACTOR_SYSTEM=true", "ACTOR_ROLLOUT_PERCENT=0", "RATE_LIMIT_RPS=0", "DRAIN_DELAY=2s", "LEASE_TTL=20s", "TEST_FAULT_FILE=" + selector,
	}}), t}
	t.Cleanup(func() {
		if err := c.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	for _, name := range []string{"a", "b", "c"} {
		c.start(name)
	}
	// The first step gets extra traffic, so that a low rate gives it enough changes within a minute.
	const conversations = 150
	var firstStep []int
	c.load = harness.PrepareLoad(t, workload.Config{
		BaseURLs: []string{"http://balancer"}, HTTP: &http.Client{Transport: c.Balancer}, Conversations: conversations, Members: 2, Rate: 70,
		Choose: func(int) (workload.Op, int) {
			switch n := rand.IntN(20); {
			case n == 0:
				return workload.Commit, rand.IntN(conversations)
			case n <= 6:
				return workload.SendMessage, firstStep[rand.IntN(len(firstStep))]
			default:
				return workload.SendMessage, rand.IntN(conversations)
			}
		},
		Observe: func(o workload.Operation) {
			if o.Failed() {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.failed = append(c.failed, o)
			}
		},
	})
	for i, g := range c.load.Groups() {
		if tenPercent.Covers(g.ID) {
			firstStep = append(firstStep, i)
		}
	}
	c.load.Start(t)
	return c
}

// finish checks that requests still work, that all acknowledged ones are stored, and that only excused ones have failed.
func (c *loadedCluster) finish(excused func(workload.Operation) bool) {
	c.load.AwaitMore(c.t, 200)
	c.load.Stop()
	for _, o := range c.failed {
		if !excused(o) {
			c.t.Errorf("%s in %s failed at %v: %v", o.Op, o.Convo, o.Sent, o.Err)
		}
	}
	c.load.Verify(c.t, c.Client(c.t, "a"))
	_, out, _ := runTool(c.t, "rollout", "--node=https://"+c.Nodes()[0].InternalAddr())
	c.t.Logf("%d changes were stored, and %d requests failed\n%s", c.load.Acknowledged(), len(c.failed), out)
}

func noExcuse(workload.Operation) bool { return false }

func TestRolloutOfProcesses(t *testing.T) {
	tier.Long(t, "a verdict takes a minute")
	binary, selector := buildWithFault(t)

	t.Run("all steps", func(t *testing.T) {
		c := startLoadedCluster(t, binary, selector)
		c.run("rollout start --steps=10:20s,50:20s,100:20s", exitOK)
		a := c.Nodes()[0]
		await := func(what string, reached func(out string) bool) {
			t.Helper()
			for deadline := time.Now().Add(5 * time.Minute); ; c.load.AwaitMore(t, 100) {
				code, out, _ := runTool(t, "rollout", "--node=https://"+a.InternalAddr())
				if reached(out) {
					return
				} else if code != exitUnderWay || time.Now().After(deadline) {
					t.Fatalf("waiting for %s:\n%s", what, out)
				}
			}
		}
		await("the second step", func(out string) bool { return strings.Contains(out, "step 2 of 3") })
		expectShare(t, 50, "restarted in the second step", c.start("b"))
		await("the end", func(out string) bool { return strings.Contains(out, "is done") })
		c.run("rollout --watch", exitOK, "The stored share is 100%")
		expectShare(t, 100, "at the end", c.Nodes()...)
		c.finish(noExcuse)
	})

	for _, f := range []struct{ fault, criterion, reason string }{
		{"slow", "latency", "Actors were slower"},
		{"crash", "crashes", "An actor has crashed on node"},
	} {
		t.Run(f.fault, func(t *testing.T) {
			c := startLoadedCluster(t, binary, selector)
			c.run("rollout start", exitOK)
			awaitShare(t, 10, c.Nodes()...)
			c.load.AwaitMore(t, 200)
			if err := os.WriteFile(selector, []byte(f.fault), 0o600); err != nil {
				t.Fatal(err)
			}
			defer func() { _ = os.Remove(selector) }() // if it stays, the next run fails
			began := time.Now()
			for _, n := range c.Nodes() {
				for s := statusOf(t, n); s.ActorsEnabled || s.ActiveActors > 0; s = statusOf(t, n) {
					if c.load.AwaitMore(t, 100); time.Since(began) > 2*time.Minute {
						c.run("rollout", exitCheckFailed)
						t.Fatalf("%s still has actors after two minutes", n.Name)
					}
				}
			}
			ended := time.Now()
			t.Logf("actors were off on all nodes after %v", ended.Sub(began).Round(time.Second))
			expectRolledBack(t, c.Nodes()[0], c.alerts, f.criterion, f.reason)
			if log, err := os.ReadFile(filepath.Join(c.logs, "a.log")); err != nil || !strings.Contains(string(log), f.reason) {
				t.Errorf("the log does not have the reason: %v", err)
			}
			c.finish(func(o workload.Operation) bool {
				return f.fault == "crash" && o.Sent.Before(ended) && tenPercent.Covers(o.Convo)
			})
		})
	}
}
