package main

import (
	"context"
	"sync"
	"syscall"
	"time"

	"catbird/internal/ctxwait"
	"catbird/test/harness"
)

// A throttled node has one thread for its goroutines, which runs for a quarter of the time.
const (
	oneThread    = "GOMAXPROCS=1"
	throttleRun  = 5 * time.Millisecond
	throttleStop = 15 * time.Millisecond
)

// throttle suspends a node periodically, as the CPU limit of a container does, until the returned function is called.
func throttle(ctx context.Context, n *harness.Node) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil && n.Signal(syscall.SIGSTOP) == nil {
			ctxwait.Sleep(ctx, throttleStop)
			_ = n.Signal(syscall.SIGCONT) // if the node has ended, the load fails
			ctxwait.Sleep(ctx, throttleRun)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
