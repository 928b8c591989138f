package dispatch

import (
	"sync"

	"catbird/persistence"
)

// maxCachedOwners bounds an ownerCache.
const maxCachedOwners = 100_000

// ownerCache remembers the owners of conversations that the ring assigns to other
// nodes. A wrong entry costs one call and is then removed.
type ownerCache struct {
	mu     sync.Mutex
	owners map[string]persistence.Owner
}

func (c *ownerCache) add(convo string, owner persistence.Owner) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.owners == nil || len(c.owners) >= maxCachedOwners {
		c.owners = map[string]persistence.Owner{} // rare, and only costs calls
	}
	c.owners[convo] = owner
}

func (c *ownerCache) get(convo string) (persistence.Owner, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	owner, ok := c.owners[convo]
	return owner, ok
}

func (c *ownerCache) remove(convo string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.owners, convo)
}

// likelyOwner returns the other node that should be called first. ok is false if the
// request should run on this node.
func (d *Dispatcher) likelyOwner(convo string) (owner persistence.Owner, ok bool) {
	if owner, ok = d.owners.get(convo); ok {
		return owner, true
	}
	owner, self, ok := d.cfg.Cluster.Owner(convo)
	return owner, ok && !self
}

// OwnerName returns the name of the node that probably owns a conversation, which may be this node.
// It returns "" if no actor serves the conversation or there is no cluster. It does no I/O.
func (d *Dispatcher) OwnerName(convo string) string {
	if d.cfg.Peers == nil || !d.UsesActor(convo) {
		return ""
	}
	if d.actors.Has(convo) {
		return d.cfg.Node
	}
	if owner, ok := d.owners.get(convo); ok {
		return owner.Node
	}
	owner, self, _ := d.cfg.Cluster.Owner(convo)
	if self {
		return d.cfg.Node
	}
	return owner.Node
}
