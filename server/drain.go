package server

import (
	"context"
	"time"
)

// Drain makes the node leave the cluster without stopping it. The node reports that it is not
// ready, asks clients to reconnect elsewhere, and hands its conversations over to other nodes.
// Drain returns immediately and may be called more than once.
func (s *Server) Drain() {
	s.drain.Do(func() {
		s.state.Store(int32(Leaving))
		s.events.Drain(s.cfg.Drain.Delay)
		s.cluster.Drain()
		s.log.Info("draining", "delay", s.cfg.Drain.Delay)
	})
}

// drainAndWait drains the node and waits for DRAIN_DELAY, while load balancers still send it
// requests. It then waits up to a third of DRAIN_TIMEOUT for the handoff to finish.
func (s *Server) drainAndWait(ctx context.Context) error {
	if s.killed.Load() {
		return nil
	}
	s.Drain()
	t := time.NewTimer(s.cfg.Drain.Delay)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done(): // continue with the remaining steps of Stop
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Drain.Timeout/3)
	defer cancel()
	s.cluster.AwaitHandoff(ctx)
	return nil
}
