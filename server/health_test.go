package server

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestProbeSharesItsResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pings atomic.Int64
		p := &dbProbe{
			ping:         func(context.Context) error { pings.Add(1); return nil },
			sinceRenewal: func() time.Duration { return 0 }, maxAge: time.Second,
		}
		var wg sync.WaitGroup
		for range 50 {
			wg.Go(func() {
				if err := p.check(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if n := pings.Load(); n != 1 {
			t.Errorf("%d pings for 50 health checks, want 1", n)
		}
		<-time.After(probeInterval)
		if err := p.check(t.Context()); err != nil || pings.Load() != 2 {
			t.Errorf("after the interval: %v, %d pings, want nil and 2", err, pings.Load())
		}
	})
}

// A ping that times out does not make the node unhealthy while its session is being renewed,
// because the likely cause is an exhausted pool. A refused ping does.
func TestProbeWithoutFreeConnection(t *testing.T) {
	for _, c := range []struct {
		name    string
		ping    func(ctx context.Context) error
		renewed time.Duration
		healthy bool
	}{
		{"busy, session renewed", hang, 2 * time.Second, true},
		{"hangs, session old", hang, 6 * time.Second, false},
		{"hangs, never a session", hang, 0, false},
		{"refused, session renewed", func(context.Context) error { return errors.New("refused") }, time.Second, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &dbProbe{ping: c.ping, sinceRenewal: func() time.Duration { return c.renewed }, maxAge: 5 * time.Second}
				began := time.Now()
				if err := p.check(t.Context()); (err == nil) != c.healthy {
					t.Errorf("check = %v, want healthy = %v", err, c.healthy)
				}
				if took := time.Since(began); took > probeTimeout {
					t.Errorf("the check took %v, want at most %v", took, probeTimeout)
				}
			})
		})
	}
}

func hang(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }

// The result is shared, so it must not depend on the context of the caller that pinged.
func TestProbeIgnoresTheCallersContext(t *testing.T) {
	p := &dbProbe{
		ping:         func(ctx context.Context) error { return ctx.Err() },
		sinceRenewal: func() time.Duration { return 0 }, maxAge: time.Second,
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.check(canceled); err != nil {
		t.Errorf("a canceled caller made the database unhealthy: %v", err)
	}
}
