package server

import (
	"context"
	"errors"
	"time"
)

// Stop drains the node, then stops its components in reverse order: the ports for clients, the internal
// port, background work, the cluster, the stores, and traces. No acknowledged change is lost,
// because requests finish before the actors stop, the actors stop before the session ends, and the
// store closes last.
//
// Stop takes at most DRAIN_DELAY plus DRAIN_TIMEOUT, or less if ctx is done. A second call waits
// for the first.
func (s *Server) Stop(ctx context.Context) error {
	if s.killed.Load() {
		return nil // the hooks would return the failures that Kill expects
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Drain.Delay+s.cfg.Drain.Timeout)
	defer cancel()
	err := s.hooks.Run(ctx)
	s.state.Store(int32(Gone))
	if err != nil {
		return err
	}
	s.log.Info("node stopped", "took", time.Since(began))
	return nil
}

// Kill stops the node as SIGKILL would, for tests and demonstrations: connections
// break, and other nodes, Redis and the database are not notified. Statements already
// sent to the database may still commit.
//
// Kill returns within about a second. Stop does nothing afterwards. Do not call it
// while Start runs.
func (s *Server) Kill() {
	s.killed.Store(true)
	s.state.Store(int32(Gone))
	s.clients.closeAll()
	s.internal.closeAll()
	s.site.public.closeAll()
	s.site.redirect.closeAll()
	s.cluster.Kill()
	canceled, cancel := context.WithCancelCause(context.Background())
	cancel(errors.New("node was killed"))
	_ = s.hooks.Run(canceled) // failures are expected
}
