package server

import (
	"context"
	"sync"

	"catbird/cluster/membership"
	"catbird/router/admin"
)

// peerStatuses asks the other members that match for their status. It returns those that respond within statusTimeout.
func (s *Server) peerStatuses(ctx context.Context, match func(membership.Member) bool) (statuses []admin.Status) {
	var requests sync.WaitGroup
	var mu sync.Mutex
	for _, m := range s.cluster.Members.View().Members() {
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
