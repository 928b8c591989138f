package postgres

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"catbird/test/servers"
	"catbird/test/tier"
)

// The server has 8 connections, and the pools may open 20.
func TestCallsQueueForTheConnectionsThatTheServerAllows(t *testing.T) {
	tier.More(t)
	t.Parallel()
	server, err := servers.StartPostgresWith("max_connections=8", "superuser_reserved_connections=0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	s := prepare(t, server.URL(), func(c *Config) { c.MaxConnections, c.AcquireTimeout = defaultConnections, time.Minute })
	var calls errgroup.Group
	call := func(p *pool, times int) {
		for range times {
			calls.Go(func() error {
				return s.pipeline(timeout(t), p, "sleep", reads, func(b *pgx.Batch) { b.Queue("SELECT pg_sleep(0.02)") })
			})
		}
	}
	call(s.main, 200)
	if err := calls.Wait(); err != nil {
		t.Fatal(err)
	}
	for _, p := range s.pools() { // by now, the main pool has all connections
		call(p, 20)
	}
	if err := calls.Wait(); err != nil {
		t.Fatal(err)
	}
	if got := s.Stats().Allowed; got != 8 {
		t.Errorf("got %d allowed connections, want 8", got)
	}
	t.Run("and leave room for another node afterward", func(t *testing.T) {
		tier.Long(t, "connections are kept for 20 seconds")
		deadline := time.After(3 * spareTime)
		for tick := time.Tick(time.Second); s.main.p.Stat().TotalConns() > 1; {
			select {
			case <-tick:
			case <-deadline:
				t.Fatalf("the idle pool keeps %d connections", s.main.p.Stat().TotalConns())
			}
		}
	})
}
