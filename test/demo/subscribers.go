package main

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
)

// subscribers receive the messages of the simulated clients as live events.
type subscribers struct {
	mu        sync.Mutex
	latencies []time.Duration // from storing to receiving, since the last call of take
}

// run subscribes as the creator of each group, through the load balancer, until ctx is canceled.
func (s *subscribers) run(ctx context.Context, c *cluster, groups []*workload.Group) error {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, c.Balancer.Next())
	}}
	api, err := catbird.New(catbird.Config{BaseURLs: []string{"http://cluster"}, HTTP: &http.Client{Transport: transport}, Token: c.token()})
	if err != nil {
		return err
	}
	var all errgroup.Group
	for _, g := range groups {
		all.Go(func() error { return api.As(g.Members[0]).Subscribe(ctx, nil, s.receive) })
	}
	if err := all.Wait(); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

func (s *subscribers) receive(e catbird.Event) error {
	if e.Kind == catbird.EventMessage {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.latencies = append(s.latencies, time.Since(e.Message.CreatedAt))
	}
	return nil
}

// deliveries summarizes received messages.
type deliveries struct {
	count           int
	median, slowest time.Duration
}

// take returns what was received since the last call.
func (s *subscribers) take() deliveries {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.latencies
	if s.latencies = nil; len(all) == 0 {
		return deliveries{}
	}
	slices.Sort(all)
	return deliveries{len(all), all[len(all)/2].Round(time.Millisecond), all[len(all)-1]}
}
