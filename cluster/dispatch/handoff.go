package dispatch

import (
	"context"
	"slices"
	"sync"
	"time"

	"catbird/cluster/transport"
	"catbird/persistence"
)

const (
	handoffChunkSize = 256
	offerTimeout     = 2 * time.Second
	// After the ring has changed, all conversations in memory are checked immediately, again
	// after firstHandoffPause, and then after pauses that double up to maxHandoffPause: the
	// new owner may receive the change a little later and not accept yet.
	firstHandoffPause = 50 * time.Millisecond
	maxHandoffPause   = time.Second
	// handoffInterval is the pause once there is nothing left to hand over. The check is
	// needed even if the ring does not change: other nodes may have claimed conversations
	// while this one was unreachable.
	handoffInterval = 10 * time.Second
)

// Handoff hands conversations over to the nodes that own them according to the ring,
// until ctx is done. It runs whenever changed receives a value, and periodically. It sends up to
// concurrency chunks in parallel.
func (d *Dispatcher) Handoff(ctx context.Context, changed <-chan struct{}, concurrency int) {
	t := time.NewTimer(0)
	defer t.Stop()
	pause := firstHandoffPause
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
			pause = firstHandoffPause
		case <-t.C:
		}
		moved, left := d.handOffAll(ctx, concurrency)
		if moved > 0 {
			pause = firstHandoffPause
		}
		if pause >= maxHandoffPause && left == 0 {
			t.Reset(handoffInterval)
		} else {
			t.Reset(pause)
		}
		pause = min(2*pause, maxHandoffPause)
	}
}

// handOffAll offers every conversation in memory that another node should own to that
// node, once. It returns how many have moved and how many are left.
func (d *Dispatcher) handOffAll(ctx context.Context, concurrency int) (moved, left int) {
	start := time.Now()
	byOwner := map[persistence.Owner][]string{}
	var withoutOwner []string
	d.actors.Each(func(convo string) {
		switch owner, self, ok := d.cfg.Cluster.Owner(convo); {
		case ok && !self:
			byOwner[owner] = append(byOwner[owner], convo)
		case !ok:
			withoutOwner = append(withoutOwner, convo)
		}
	})
	ctx = context.WithoutCancel(ctx)                       // a handoff that has begun must be completed; each step has a timeout
	if d.cfg.Cluster.Draining() && len(withoutOwner) > 0 { // other nodes serve these directly on the database
		d.log.Info("releasing conversations", "actors", len(withoutOwner))
		if err := d.actors.Release(ctx, withoutOwner); err != nil {
			d.log.Warn("not all conversations released", "error", err)
		}
	}
	if len(byOwner) == 0 {
		return 0, 0
	}
	d.metrics.handoffRunning.Set(1)
	defer d.metrics.handoffRunning.Set(0)
	slots := make(chan struct{}, concurrency)
	var wg sync.WaitGroup
	var mu sync.Mutex
	for owner, convos := range byOwner {
		for chunk := range slices.Chunk(convos, handoffChunkSize) {
			slots <- struct{}{}
			wg.Go(func() {
				defer func() { <-slots }()
				n := d.handOffChunk(ctx, owner, chunk)
				mu.Lock()
				defer mu.Unlock()
				moved += n
				left += len(chunk) - n
			})
		}
	}
	wg.Wait()
	d.metrics.handoffSeconds.Observe(time.Since(start).Seconds())
	if moved > 0 {
		d.log.Info("handed conversations over", "moved", moved, "left", left, "took", time.Since(start))
	}
	return moved, left
}

// handOffChunk releases the conversations that the new owner accepts, and then requests
// that it loads them. If that request fails, each is loaded with its next request.
func (d *Dispatcher) handOffChunk(ctx context.Context, owner persistence.Owner, convos []string) (moved int) {
	accepted, err := d.offer(ctx, owner, convos)
	if err != nil {
		d.metrics.handoffs.WithLabelValues("unreachable").Inc()
		d.log.Debug("conversations not offered", "address", owner.Address, "error", err)
		return 0
	}
	if len(accepted) == 0 {
		d.metrics.handoffs.WithLabelValues("not_accepted").Inc()
		return 0
	}
	if err := d.actors.Release(ctx, accepted); err != nil {
		d.log.Warn("not all conversations released", "error", err)
	}
	d.metrics.handoffs.WithLabelValues("moved").Inc()
	d.metrics.moved.Add(float64(len(accepted)))
	ctx, cancel := context.WithTimeout(ctx, offerTimeout)
	defer cancel()
	if _, err := d.cfg.Peers.Call(ctx, owner.Node, owner.Address, transport.Request{Preload: accepted}); err != nil {
		d.log.Debug("new owner not notified", "address", owner.Address, "error", err)
	}
	return len(accepted)
}

// offer returns the conversations that the new owner accepts. A conversation moves only if
// the rings of both nodes agree; otherwise it could move back and forth.
func (d *Dispatcher) offer(ctx context.Context, owner persistence.Owner, convos []string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, offerTimeout)
	defer cancel()
	resp, err := d.cfg.Peers.Call(ctx, owner.Node, owner.Address, transport.Request{Offer: convos})
	if err != nil {
		return nil, err
	}
	offered := make(map[string]bool, len(convos))
	for _, convo := range convos {
		offered[convo] = true
	}
	return slices.DeleteFunc(resp.Accepted, func(convo string) bool { return !offered[convo] }), nil
}

// FilterOffered returns the offered conversations that this node accepts: those that its own ring
// assigns to it and that it serves with actors.
func (d *Dispatcher) FilterOffered(convos []string) []string {
	if d.cfg.Cluster.Draining() || d.cfg.Session() == "" {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(convos), func(convo string) bool {
		_, self, ok := d.cfg.Cluster.Owner(convo)
		return !ok || !self || !d.UsesActor(convo)
	})
}

// Preload loads conversations that another node has handed over. A conversation that fails to load
// is loaded on its next request.
func (d *Dispatcher) Preload(ctx context.Context, convos []string) {
	var wg sync.WaitGroup
	for _, convo := range d.FilterOffered(convos) {
		d.owners.remove(convo)
		wg.Go(func() {
			if err := d.actors.Load(ctx, convo); err != nil {
				d.log.Debug("conversation not preloaded", "convo", convo, "error", err)
			}
		})
	}
	wg.Wait()
}
