package server

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"catbird/conversation"
	"catbird/router/admin"
)

// drainState says whether a node is drained, and whether that can be undone.
type drainState struct {
	active   atomic.Bool
	since    atomic.Pointer[time.Time] // set before active
	checking atomic.Int32              // requests that are looking for another ready node

	mu       sync.Mutex // serializes drains and their undoing
	stopping bool
}

// Drain makes the node leave the cluster without stopping it. The node reports that it is not
// ready, asks clients to reconnect elsewhere, and hands its conversations over to other nodes.
// Drain returns immediately and may be called more than once.
func (s *Server) Drain() {
	s.drain.mu.Lock()
	defer s.drain.mu.Unlock()
	if s.drain.active.Load() {
		return
	}
	s.drain.since.Store(new(time.Now()))
	s.drain.active.Store(true)
	s.events.Drain(s.cfg.Drain.Delay)
	s.cluster.Drain()
	s.log.Info("draining", "delay", s.cfg.Drain.Delay)
}

// requestDrain drains the node for an operator. Without force, it refuses unless other nodes can serve its clients.
// It asks the other nodes directly, because gossip may not have spread their own drains yet.
func (s *Server) requestDrain(ctx context.Context, force bool) error {
	if !force && s.State() == Ready {
		s.drain.checking.Add(1)
		defer s.drain.checking.Add(-1)
		if err := s.checkOthersServe(ctx); err != nil {
			return err
		}
	}
	s.Drain()
	return nil
}

// checkOthersServe returns why no other node could serve this one's clients, or nil.
func (s *Server) checkOthersServe(ctx context.Context) error {
	others := s.peerStatuses(ctx, anyMember)
	if !slices.ContainsFunc(others, servesClients) {
		others = append(others, s.absentStatuses(ctx)...) // this node may be the isolated one
	}
	switch {
	case slices.ContainsFunc(others, servesClients):
		return s.checkRoom(others)
	case slices.ContainsFunc(others, func(other admin.Status) bool { return other.State == Ready.String() }):
		return conversation.NewError(conversation.InvalidRequest,
			"no other ready node can reach the database, so none could take over from %s: see catbirdctl status, or use --force", s.cfg.Cluster.NodeName)
	}
	return conversation.NewError(conversation.InvalidRequest,
		"%s is the last ready node that responds, so clients would have no server: make another one ready first, or use --force", s.cfg.Cluster.NodeName)
}

// checkRoom returns an error if the other nodes cannot take this node's subscriptions.
func (s *Server) checkRoom(others []admin.Status) error {
	own, room := s.events.Subscriptions(), 0
	for _, other := range others {
		switch {
		case !servesClients(other): // its clients need room too
			room -= other.Subscriptions
		case other.MaxSubscriptions == 0: // release 0.7 does not report its room
			return nil
		default:
			room += other.MaxSubscriptions - other.Subscriptions
		}
	}
	if own <= max(room, 0) {
		return nil
	}
	return conversation.NewError(conversation.InvalidRequest,
		"%s has %d subscriptions, but the other nodes have room for only %d, so some clients would get no live events: add a node, raise MAX_CONNECTIONS, or use --force",
		s.cfg.Cluster.NodeName, own, max(room, 0))
}

func servesClients(s admin.Status) bool {
	return s.State == Ready.String() && s.Checks.Database != unhealthy
}

// announcedState is the state that other nodes get when they ask. A node counts as leaving while it
// checks whether it may, so that two nodes that are drained at once do not rely on each other.
func (s *Server) announcedState() State {
	if s.drain.checking.Load() > 0 {
		return Leaving
	}
	return s.State()
}

// undrain undoes Drain, unless the node is stopping.
func (s *Server) undrain() error {
	s.drain.mu.Lock()
	defer s.drain.mu.Unlock()
	if s.drain.stopping {
		return conversation.NewError(conversation.InvalidRequest, "%s is stopping, which cannot be undone", s.cfg.Cluster.NodeName)
	}
	if s.drain.active.Load() {
		s.cluster.Undrain()
		s.events.Undrain()
		s.drain.active.Store(false) // last, because it makes the node ready
		s.log.Info("drain undone")
	}
	return nil
}

// drainAndWait drains the node and waits for DRAIN_DELAY, while load balancers still send it
// requests. It then waits up to a third of DRAIN_TIMEOUT for the handoff to finish.
func (s *Server) drainAndWait(ctx context.Context) error {
	s.drain.mu.Lock()
	s.drain.stopping = true
	s.drain.mu.Unlock()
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
