package main

import (
	"context"
	"sync"
	"syscall"
	"time"

	"catbird/internal/ctxwait"
)

// A throttled node has one thread for its goroutines, which runs for a share of each throttlePeriod.
const (
	oneThread      = "GOMAXPROCS=1"
	throttlePeriod = 20 * time.Millisecond
)

// throttle suspends the nodes periodically, as the CPU limit of a container does, until the returned function is called.
// It does nothing unless the layout has a cpuShare.
func (c *chatCluster) throttle(ctx context.Context) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	nodes, run := c.bed.Nodes(), time.Duration(c.cpuShare*float64(throttlePeriod))
	for i, n := range nodes {
		running.Go(func() {
			ctxwait.Sleep(ctx, throttlePeriod*time.Duration(i)/time.Duration(len(nodes))) // the nodes take turns
			for run > 0 && ctx.Err() == nil && n.Signal(syscall.SIGSTOP) == nil {
				ctxwait.Sleep(ctx, throttlePeriod-run)
				_ = n.Signal(syscall.SIGCONT) // if the node has ended, the load fails
				ctxwait.Sleep(ctx, run)
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}
