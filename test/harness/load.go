package harness

import (
	"cmp"
	"context"
	"sync"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
)

// Load is background traffic from simulated clients, with a ledger of their changes.
type Load struct {
	Ledger
	*workload.Engine
	running sync.WaitGroup
}

// StartLoad calls [PrepareLoad] and [Load.Start].
func StartLoad(t testing.TB, cfg workload.Config) *Load {
	t.Helper()
	l := PrepareLoad(t, cfg)
	l.Start(t)
	return l
}

// PrepareLoad creates the conversations for a load, but sends no traffic yet. It overrides Token,
// MessageBytes, Duration and Timeout in cfg. By default, clients do not retry and mostly send
// messages.
func PrepareLoad(t testing.TB, cfg workload.Config) *Load {
	t.Helper()
	cfg.Token, cfg.Attempts, cfg.MessageBytes = catbird.HS256([]byte(Secret), ""), cmp.Or(cfg.Attempts, 1), 64
	cfg.Duration, cfg.Timeout = workload.MaxDuration, 30*time.Second
	if cfg.Mix == nil {
		cfg.Mix = workload.Mix{
			workload.SendMessage: 70, workload.Commit: 10, workload.AddMembers: 3, workload.LeaveConvo: 2, workload.GetEpoch: 10, workload.GetMessages: 5,
		}
	}
	e, err := workload.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	l := &Load{Ledger: Ledger{e.Ledger()}, Engine: e}
	t.Cleanup(l.Stop)
	if err := e.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	return l
}

// Start sends traffic until Stop is called or the test ends.
func (l *Load) Start(t testing.TB) {
	l.running.Go(func() { l.Engine.Load(context.WithoutCancel(t.Context())) })
}

// Stop ends the traffic and waits for the responses to all requests.
func (l *Load) Stop() {
	l.Engine.Stop()
	l.running.Wait()
	l.Engine.Close()
}

// AwaitMore waits until n more changes are acknowledged.
func (l *Load) AwaitMore(t testing.TB, n int64) {
	t.Helper()
	goal := l.Acknowledged() + n
	Await(t, "acknowledged changes", func() bool { return l.Acknowledged() >= goal })
}
