package admin

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"catbird/conversation"
)

const (
	// collectTimeout bounds the requests to all other nodes together.
	collectTimeout = time.Second
	// maxStatusRequests limits the number of concurrent requests to other nodes.
	maxStatusRequests = 64
)

// collectStatus returns the cluster with the status of every node that responds within
// collectTimeout. Concurrent calls share the requests to other nodes.
func (a *API) collectStatus(ctx context.Context) ClusterView {
	v, _, _ := a.statuses.Do("", func() (any, error) { // never fails
		// The result is shared, so it must not depend on the context of one caller.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), collectTimeout)
		defer cancel()
		return a.requestStatuses(ctx), nil
	})
	return v.(ClusterView)
}

func (a *API) requestStatuses(ctx context.Context) ClusterView {
	v := a.cfg.Cluster.View()
	if v.Members == nil {
		v.Members = []Member{}
	}
	var requests sync.WaitGroup
	requests.Go(func() { v.Verdict = a.cfg.Verdicts.Check(ctx) })
	slots := make(chan struct{}, maxStatusRequests)
	for i := range v.Members {
		m := &v.Members[i]
		if m.Name == v.Node {
			requests.Go(func() { m.setStatus(a.cfg.Cluster.Status(ctx)) })
			continue
		}
		requests.Go(func() {
			select {
			case slots <- struct{}{}:
				defer func() { <-slots }()
			case <-ctx.Done():
				return
			}
			s, err := a.cfg.Cluster.RequestStatus(ctx, m.Name, m.Address)
			if err != nil {
				a.log.Debug("status of a node not received", "node", m.Name, "address", m.Address, "error", err)
				return
			}
			m.setStatus(s)
		})
	}
	requests.Wait()
	return v
}

// setStatus sets the fields that only the node itself can provide.
func (m *Member) setStatus(s Status) {
	m.Rollback, m.Clients = s.Rollback, s.Clients
	m.ActiveActors, m.RingVersion, m.Checks, m.Private = &s.ActiveActors, &s.RingVersion, &s.Checks, s.Private
}

// getOwner returns the owner of a conversation according to the ring, the lease and the
// database.
func (a *API) getOwner(ctx context.Context, r *http.Request) (Ownership, error) {
	convo, err := conversation.ParseConvoID(r.URL.Query().Get("convoId"))
	o := Ownership{Convo: convo}
	if err != nil {
		return o, err
	}
	claim, claimed, err := a.cfg.Store.Owner(ctx, convo)
	if err != nil {
		return o, fmt.Errorf("reading the claim of the conversation: %w", err)
	}
	if claimed {
		o.Claim = &claim
	}
	o.Partition, o.ShouldOwn = a.cfg.Cluster.Assignment(convo)
	if o.Lease, err = a.cfg.Cluster.Lease(ctx, convo); err != nil {
		a.log.Debug("lease not read", "convo", convo, "error", err)
		o.Lease, o.LeaseUnknown = nil, true
	}
	return o, nil
}
