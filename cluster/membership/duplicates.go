package membership

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"
)

// NameTakenError reports that another running node uses this node's name.
type NameTakenError struct {
	Name            string
	GossipAddress   string
	InternalAddress string
	Started         time.Time // by the clock of the other node
}

// Error describes the other node.
func (e *NameTakenError) Error() string {
	return fmt.Sprintf("node name %q is taken: a node with that name responds at %s, started %s; each node needs a unique name",
		e.Name, e.GossipAddress, e.Started.Format(time.RFC3339))
}

// defaultPingTimeout is how long another incarnation with this node's name may take to
// respond before it counts as dead. If it has crashed, its port refuses connections, so there is no
// need to wait.
const defaultPingTimeout = 1500 * time.Millisecond

// duplicate is another incarnation with this node's name.
type duplicate struct {
	gossipName string
	incarnation
	alive bool
}

func (d duplicate) nameTaken() *NameTakenError {
	return &NameTakenError{Name: d.Name, GossipAddress: d.GossipAddress, InternalAddress: d.InternalAddress, Started: d.Started}
}

// confirmName verifies at the first contact with other nodes that no other incarnation
// with this node's name is alive, and returns a *[NameTakenError] if one is. Until then,
// this incarnation supersedes no other. If two are unconfirmed, the earlier one stays.
func (g *Gossip) confirmName(ctx context.Context) error {
	duplicates := g.pingDuplicates(ctx, func(duplicate) bool { return true })
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("confirming the node's name: %w", context.Cause(ctx))
	}
	g.mu.Lock()
	self := g.self
	g.mu.Unlock()
	for _, d := range duplicates {
		later := d.unconfirmed && d.supersedes(d.gossipName, self, g.gossipName) // the duplicate will stop
		if d.alive && !later {
			return d.nameTaken()
		}
	}
	g.supersede(duplicates)
	return nil
}

// watchDuplicates evicts this node when a duplicate that appears later wins.
func (g *Gossip) watchDuplicates(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.checkName:
		}
		if g.left.Load() || g.peerCount() == 0 {
			continue
		}
		if err := g.checkDuplicates(ctx); err != nil && ctx.Err() == nil {
			g.evict(err)
			return
		}
	}
}

func (g *Gossip) checkDuplicates(ctx context.Context) error {
	g.mu.Lock()
	self := g.self
	g.mu.Unlock()
	if self.unconfirmed {
		return g.confirmName(ctx)
	}
	later := g.pingDuplicates(ctx, func(d duplicate) bool { return d.supersedes(d.gossipName, self, g.gossipName) })
	for _, d := range later {
		if d.alive && d.supersedes(d.gossipName, self, g.gossipName) {
			return d.nameTaken()
		}
	}
	if len(later) > 0 && ctx.Err() == nil {
		g.supersede(later) // they are dead, but their clocks were ahead
	}
	return nil
}

// supersede confirms this node's name and makes this incarnation later than duplicates.
func (g *Gossip) supersede(duplicates []duplicate) {
	g.updateSelf(func(i *incarnation) {
		i.unconfirmed = false
		for _, d := range duplicates {
			if !i.Started.After(d.Started) {
				i.Started = d.Started.Add(time.Microsecond)
			}
		}
	})
}

func (g *Gossip) evict(err error) {
	g.evictOnce.Do(func() {
		g.evictErr = err
		g.metrics.evictions.Inc()
		g.log.Error("this node must stop: another node uses its name", "error", err)
		close(g.evicted)
	})
}

// pingDuplicates pings all matching duplicates concurrently and returns them.
func (g *Gossip) pingDuplicates(ctx context.Context, match func(duplicate) bool) []duplicate {
	g.mu.Lock()
	ownAddress := g.self.GossipAddress
	var duplicates []duplicate
	for gossipName, i := range g.incarnations {
		if d := (duplicate{gossipName: gossipName, incarnation: i}); i.Name == g.self.Name && match(d) {
			duplicates = append(duplicates, d)
		}
	}
	g.mu.Unlock()
	var wg sync.WaitGroup
	for i := range duplicates {
		if duplicates[i].GossipAddress == ownAddress {
			continue // an earlier incarnation, whose port this node uses now
		}
		wg.Go(func() { g.pingDuplicate(ctx, &duplicates[i]) })
	}
	wg.Wait()
	return duplicates
}

// pingDuplicate checks whether d is alive, and updates its metadata. If its port
// refuses connections, it is dead; otherwise pingDuplicate waits for pingTimeout.
func (g *Gossip) pingDuplicate(ctx context.Context, d *duplicate) {
	ctx, cancel := context.WithTimeout(ctx, g.pingTimeout)
	defer cancel()
	ping, forget := g.expectPong()
	defer forget()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		if g.refusesConnections(ctx, d.GossipAddress) {
			cancel()
		}
	})
	resend := time.NewTicker(pingInterval)
	defer resend.Stop()
	for {
		g.sendPing(d.GossipAddress, d.gossipName, ping.nonce)
		select {
		case i := <-ping.pong:
			cancel()
			d.alive, d.unconfirmed, d.Started = true, i.unconfirmed, i.Started
			return
		case <-resend.C: // UDP packets get lost
		case <-ctx.Done():
			return
		}
	}
}

// refusesConnections reports whether address refuses connections, which a node that is alive never
// does.
func (g *Gossip) refusesConnections(ctx context.Context, address string) bool {
	conn, err := g.cfg.network.dial(ctx, address)
	if err != nil {
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	_ = conn.Close()
	return false
}
