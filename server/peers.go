package server

import (
	"context"
	"sync"

	"catbird/cluster/membership"
	"catbird/router/admin"
)

// peerStatuses asks the other members that match for their status. It returns those that respond within statusTimeout.
func (s *Server) peerStatuses(ctx context.Context, match func(membership.Member) bool) []admin.Status {
	return s.requestStatuses(ctx, s.cluster.Members.View().Members(), match)
}

// absentStatuses returns the statuses of the nodes that respond, and have a live session but are not members.
func (s *Server) absentStatuses(ctx context.Context) []admin.Status {
	var absent []membership.Member
	for _, m := range (adminNode{s}).Check(ctx).Absent {
		if m.State != Gone.String() {
			absent = append(absent, membership.Member{Name: m.Name, InternalAddress: m.Address})
		}
	}
	return s.requestStatuses(ctx, absent, anyMember)
}

func anyMember(membership.Member) bool { return true }

func (s *Server) requestStatuses(ctx context.Context, nodes []membership.Member, match func(membership.Member) bool) (statuses []admin.Status) {
	var requests sync.WaitGroup
	var mu sync.Mutex
	for _, m := range nodes {
		if m.Name == s.cfg.Cluster.NodeName || !match(m) {
			continue
		}
		requests.Go(func() {
			status, err := adminNode{s}.RequestStatus(ctx, m.Name, m.InternalAddress)
			if err != nil {
				s.log.Debug("status of a node not received", "node", m.Name, "error", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			statuses = append(statuses, status)
		})
	}
	requests.Wait()
	return statuses
}
