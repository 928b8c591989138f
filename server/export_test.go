package server

import "context"

// OnStop adds a component that the node stops before its own.
func (s *Server) OnStop(stop func(context.Context) error) { s.hooks.Add("a test's component", 0, stop) }

// ReadVersions runs the job read_versions once.
func (s *Server) ReadVersions(ctx context.Context) error { return s.readVersions(ctx) }

// IsIdle reports whether ReadVersions would wake no job.
func (s *Server) IsIdle(ctx context.Context) bool {
	v, err := s.store.Versions(ctx)
	return err == nil && s.share.IsCurrent(v) && s.hasCurrentBans(ctx, v)
}
