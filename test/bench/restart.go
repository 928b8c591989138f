package main

import (
	"context"
	"fmt"
	"time"

	"catbird/internal/ctxwait"
	"catbird/test/harness"
)

// rollingRestart measures a rolling restart under load, with active conversations in memory.
func (*suite) rollingRestart(ctx context.Context, c *testbed) ([]result, error) {
	const active = 10_000
	ids, err := c.insertConvos(ctx, reduced(active-loadConvos))
	if err != nil {
		return nil, err
	}
	start := time.Now()
	if err := c.activate(ctx, ids); err != nil {
		return nil, err
	}
	loading := time.Since(start)
	stop, err := c.startLoad(ctx, 16)
	if err != nil {
		return nil, err
	}
	defer stop()
	ctxwait.Sleep(ctx, shortened(8*time.Second))
	began := time.Now()
	slowest, moved := time.Duration(0), 0
	for _, name := range c.Names() {
		p, err := c.Stop(ctx, name)
		if err != nil {
			return nil, err
		}
		slowest, moved = max(slowest, p.Handoff().Took()), max(moved, p.Handoff().Moved)
		if _, err := c.Start(ctx, harness.NodeConfig{Name: name}); err != nil {
			return nil, err
		}
		ctxwait.Sleep(ctx, time.Second)
	}
	ended := time.Now()
	ctxwait.Sleep(ctx, shortened(2*time.Second))
	requests, err := stop()
	if err != nil {
		return nil, err
	}
	var before, during []float64
	failed, firstErr := 0, ""
	for _, e := range requests {
		switch {
		case e.Err != nil:
			failed++
			if firstErr == "" {
				firstErr = e.Err.Error()
			}
		case e.Done.Before(began):
			before = append(before, millis(e.Latency()))
		case e.Done.Before(ended):
			during = append(during, millis(e.Latency()))
		}
	}
	usual, slow := quantile(before, .99), quantile(during, .99)
	ratio := slow / usual
	return []result{result{
		Name: "rolling restart of 3 nodes, p99 during / before", Ratio: ratio,
		Catbird: fmt.Sprintf("p99 %.1f ms", slow), Baseline: fmt.Sprintf("p99 %.1f ms", usual),
		Valid: failed == 0,
		Notes: fmt.Sprintf("%d active, %d requests, %d failed %s; slowest handoff of one node %v (at most %d moved), loading all %v",
			active, len(requests), failed, firstErr, slowest.Round(time.Millisecond), moved, loading.Round(time.Millisecond)),
	}.require(atMost(5), ratio), result{
		Name: "slowest handoff / loading all", Ratio: slowest.Seconds() / loading.Seconds(), Valid: true,
	}.require(atMost(.3), slowest.Seconds()/loading.Seconds())}, nil
}

// crashRecovery measures the time from SIGKILL of a node until the last failed or slow request.
func (*suite) crashRecovery(ctx context.Context, c *testbed) ([]result, error) {
	stop, err := c.startLoad(ctx, 64)
	if err != nil {
		return nil, err
	}
	defer stop()
	ctxwait.Sleep(ctx, shortened(5*time.Second))
	at := time.Now()
	if _, err := c.Kill("b"); err != nil {
		return nil, err
	}
	ctxwait.Sleep(ctx, leaseTTL+shortened(8*time.Second))
	requests, err := stop()
	if err != nil {
		return nil, err
	}
	last, failed, failedOrSlow := time.Duration(0), 0, 0
	for _, e := range requests {
		if e.Done.Before(at) {
			continue
		}
		if e.Err != nil {
			failed++
		}
		if e.Err != nil || e.Done.Sub(e.Sent) > time.Second {
			last = max(last, e.Done.Sub(at))
			failedOrSlow++
		}
	}
	return []result{{
		Name: "last failed or slow (1 s) request after SIGKILL", Ratio: last.Seconds() / leaseTTL.Seconds(),
		Target: "within LEASE_TTL + 1 s", Catbird: last.Round(time.Millisecond).String(), Baseline: leaseTTL.String(),
		Valid: failed < len(requests), Missed: last > leaseTTL+time.Second,
		Notes: fmt.Sprintf("%d requests, %d failed, %d failed or slow", len(requests), failed, failedOrSlow),
	}}, nil
}
