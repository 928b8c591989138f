package server

import (
	"context"
	"errors"
	"time"
)

// Stop drains the node and then stops its parts in the reverse order of their start:
// the client port, the internal port, background work, the cluster, the stores, and
// traces. No acknowledged change can be lost on the way, because requests end before
// the actors, the actors before the session, and the session before the store.
//
// DRAIN_DELAY plus DRAIN_TIMEOUT bounds Stop, and so does ctx. A second call waits
// for the first.
func (s *Server) Stop(ctx context.Context) error {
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
// break, and no other node, Redis or the database is notified. Statements already
// sent to the database may still commit.
//
// Kill returns within about a second. Stop does nothing afterwards. Do not call it
// while Start runs.
func (s *Server) Kill() {
	s.killed.Store(true)
	s.state.Store(int32(Gone))
	s.clients.closeAll()
	s.internal.closeAll()
	s.cluster.Kill()
	ended, cancel := context.WithCancelCause(context.Background())
	cancel(errors.New("node was killed"))
	_ = s.hooks.Run(ended) // failures are expected
}
