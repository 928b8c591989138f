package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/test/harness"
)

// sendLatency compares the P95 of messages that nobody reads with JetStream's, at a fixed rate. Both sides measure
// from the start of the request.
func (s *suite) sendLatency(ctx context.Context, c *testbed) ([]result, error) {
	binary, err := s.buildModule(ctx, "jetstream")
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	var latencies, ours, theirs []float64
	failed, window := 0, s.window(pointWindow)
	e, err := workload.New(workload.Config{
		BaseURLs: []string{c.Nodes()[0].URL}, Token: catbird.HS256([]byte(harness.Secret), ""), HTTP: &http.Client{Transport: workload.NewTransport()},
		Conversations: reduced(chatConversations), Members: chatMembers, DIDs: workload.EverydayAccounts(reduced(chatConversations), chatMembers),
		Mix: workload.Mix{workload.SendMessage: 1}, Rate: s.Rate, Duration: window,
		Observe: func(o workload.Operation) {
			mu.Lock()
			defer mu.Unlock()
			if latencies = append(latencies, millis(o.Done.Sub(o.Sent))); o.Err != nil {
				failed++
			}
		},
	})
	if err != nil {
		return nil, err
	}
	defer e.Close()
	if err := e.Prepare(ctx); err != nil {
		return nil, err
	}
	for _, g := range e.Groups() {
		err = errors.Join(err, g.Accept(ctx, e.Client()))
	}
	if err := errors.Join(err, e.SendToEach(ctx)); err != nil {
		return nil, err
	}
	for range s.Rounds {
		latencies = nil
		e.Load(ctx)
		other, err := jetStream{binary: binary, rate: s.Rate}.run(ctx, window)
		if err != nil {
			return nil, err
		}
		ours, theirs, failed = append(ours, quantile(latencies, .95)), append(theirs, other.p95), failed+other.errors
	}
	r := result{
		Name: fmt.Sprintf("P95 of a send at %.0f/s / NATS JetStream", s.Rate), Ratio: median(ours) / median(theirs), Target: "none", Valid: failed == 0,
		Catbird: fmt.Sprintf("%.1f ms", median(ours)), Baseline: fmt.Sprintf("%.1f ms", median(theirs)), Notes: fmt.Sprint("errors ", failed),
	}
	return []result{r.aim(atMost(1), r.Ratio)}, nil
}
