package server

import (
	"context"

	"catbird/cluster/membership"
	"catbird/internal/ctxwait"
	"catbird/server/rollback"
)

func (s *Server) buildRollback() {
	s.rollback = rollback.New(rollback.Config{
		Node: s.cfg.Cluster.NodeName, Enabled: bool(s.cfg.Actors.Enable), Store: s.store,
		Flags: s.cluster.Dispatcher.Flags, SetFlags: s.cluster.SetFlags, Logger: s.log,
	})
}

// loadRollback applies a rollback that the database or another node has. It retries until ctx is done.
func (s *Server) loadRollback(ctx context.Context) error {
	for wait := minBackoff; ; wait = min(2*wait, maxBackoff) {
		// Ask the other nodes before reading the database. In the other order, a node could store its rollback between
		// the two steps, and neither step would find it.
		peers := s.peerStatuses(ctx, func(m membership.Member) bool { return !m.ActorsEnabled })
		err := s.rollback.Load(ctx, peers)
		if err == nil {
			return nil
		}
		s.log.Warn("cannot read whether actors were rolled back: trying again", "wait", wait, "error", err)
		if !ctxwait.Sleep(ctx, wait) {
			return context.Cause(ctx)
		}
	}
}
