package main

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"catbird/router/admin"
)

// fakeCluster serves the state of a cluster of two nodes, or errors while fails is true.
func fakeCluster(t *testing.T) (url string, fails *atomic.Bool) {
	t.Helper()
	fails = new(atomic.Bool)
	ring, actors := uint64(0xabc), 7
	return startFakeNode(t, "a", func(w http.ResponseWriter, r *http.Request) {
		if fails.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, `{"error":"Unavailable","message":"gone for now"}`)
			return
		}
		_ = json.NewEncoder(w).Encode(admin.ClusterView{
			Node: "a", Ring: admin.Ring{Partitions: 100, Version: ring},
			Members: []admin.Member{
				{Name: "a", State: "ready", Partitions: 100, ActiveActors: &actors, RingVersion: &ring, Checks: &admin.Checks{Database: "healthy"}},
				{Name: "b", State: "leaving"},
			},
		})
	}), fails
}

// startWatch runs watch in the background and returns its output and exit code.
func startWatch(t *testing.T, args ...string) (lines *bufio.Scanner, code <-chan int, stderr *strings.Builder) {
	t.Helper()
	r, w := io.Pipe()
	done, stderr := make(chan int, 1), new(strings.Builder)
	go func() {
		c := run(append([]string{"watch", "--every=100ms"}, args...), streams{out: w, err: stderr}, func(int) {})
		_ = w.Close()
		done <- c
	}()
	return bufio.NewScanner(r), done, stderr
}

// interrupt sends SIGINT to this process, and keeps it from terminating the test.
func interrupt(t *testing.T) {
	t.Helper()
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, os.Interrupt)
	t.Cleanup(func() { signal.Stop(ignored) })
	if err := syscall.Kill(os.Getpid(), syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
}

func TestWatchPrintsLines(t *testing.T) {
	url, fails := fakeCluster(t)
	lines, code, _ := startWatch(t, "--node="+url)
	for range 2 {
		if lines.Scan(); !strings.Contains(lines.Text(), "Z from=a members=2 ready=1 joining=0 leaving=1 unresponsive=1 actors=7 ring=abc agree=1 a=ready/healthy/7/100 b=leaving/no-response/-/0") {
			t.Errorf("line %q", lines.Text())
		}
	}
	fails.Store(true)
	for lines.Scan() && !strings.Contains(lines.Text(), `error="Unavailable: gone for now"`) {
	}
	fails.Store(false)
	for lines.Scan() && !strings.Contains(lines.Text(), "ready=1") {
	}
	interrupt(t)
	for lines.Scan() {
	}
	if c := <-code; c != exitOK {
		t.Errorf("exit code %d after an interrupt, want 0", c)
	}
}

func TestWatchPrintsJSON(t *testing.T) {
	url, fails := fakeCluster(t)
	lines, code, _ := startWatch(t, "--node="+url, "--json")
	var one struct {
		At, Error string
		Cluster   *admin.ClusterView
	}
	if lines.Scan(); json.Unmarshal(lines.Bytes(), &one) != nil || one.Cluster == nil || one.Cluster.Node != "a" || one.At == "" || one.Error != "" {
		t.Errorf("line %q", lines.Text())
	}
	fails.Store(true)
	for lines.Scan() && !strings.Contains(lines.Text(), `"error":"Unavailable: gone for now","cluster":null`) {
	}
	interrupt(t)
	for lines.Scan() {
	}
	if c := <-code; c != exitOK {
		t.Errorf("exit code %d after an interrupt, want 0", c)
	}
}

// When a node stops responding, watch continues with another one.
func TestWatchFailsOver(t *testing.T) {
	var fails atomic.Bool
	serve := func(name string, canFail bool) string {
		return startFakeNode(t, name, func(w http.ResponseWriter, _ *http.Request) {
			if canFail && fails.Load() {
				panic(http.ErrAbortHandler)
			}
			_ = json.NewEncoder(w).Encode(admin.ClusterView{Node: name})
		})
	}
	lines, code, _ := startWatch(t, "--node="+serve("first", true)+","+serve("second", false))
	for lines.Scan() && !strings.Contains(lines.Text(), "from=first") {
	}
	fails.Store(true)
	for lines.Scan() && !strings.Contains(lines.Text(), "from=second") {
	}
	interrupt(t)
	for lines.Scan() {
	}
	if c := <-code; c != exitOK {
		t.Errorf("exit code %d after an interrupt, want 0", c)
	}
}

func TestWatchFailsWhenOutputIsClosed(t *testing.T) {
	url, _ := fakeCluster(t)
	r, w := io.Pipe()
	_ = r.Close()
	var stderr strings.Builder
	if c := run([]string{"watch", "--node=" + url}, streams{out: w, err: &stderr}, func(int) {}); c != exitFailure {
		t.Errorf("exit code %d, stderr %q", c, stderr.String())
	}
}
