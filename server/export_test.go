package server

import "context"

// OnStop adds a component that the node stops before its own.
func (s *Server) OnStop(stop func(context.Context) error) { s.hooks.Add("a test's component", 0, stop) }
