package dispatch_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/cluster/dispatch"
	"catbird/cluster/transport"
)

// offerRecorder records when conversations were offered.
type offerRecorder struct {
	dispatch.Peers
	mu sync.Mutex
	at []time.Time
}

func (o *offerRecorder) Call(ctx context.Context, node, address string, req transport.Request) (transport.Response, error) {
	if len(req.Offer) > 0 {
		o.mu.Lock()
		o.at = append(o.at, time.Now())
		o.mu.Unlock()
	}
	return o.Peers.Call(ctx, node, address, req)
}

// Conversations that are not accepted are offered again soon, because the ring of the new
// owner may change a moment later, and then less and less often, down to once a second.
func TestRejectedOffersBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		var o offerRecorder
		a := tc.startNode("a", nodeOptions{flags: actorsOn, configure: func(c *dispatch.Config) { o.Peers = c.Peers; c.Peers = &o }})
		tc.startNode("b", nodeOptions{flags: actorsOn})
		if err := a.reg.Load(t.Context(), convo); err != nil {
			t.Fatal(err)
		}
		tc.setOwner(convo, "b")
		tc.setOwner("b>"+convo, "a")
		ctx, cancel := context.WithCancel(t.Context())
		tc.wg.Go(func() { a.dispatcher.Handoff(ctx, make(chan struct{}), 1) })
		advance(10 * time.Second)
		cancel()
		tc.wg.Wait()
		if len(o.at) < 10 || len(o.at) > 20 {
			t.Fatalf("offered %d times in ten seconds", len(o.at))
		}
		last := time.Duration(0)
		for i := range o.at[1:] {
			gap := o.at[i+1].Sub(o.at[i])
			if i == 0 && gap > 100*time.Millisecond {
				t.Errorf("offered again only after %v", gap)
			}
			if gap < last || gap > time.Second {
				t.Errorf("the pause before offer %d is %v, the one before it was %v", i+2, gap, last)
			}
			last = gap
		}
	})
}
