package actor

import (
	"container/list"
	"errors"
	"sync"
	"time"

	"catbird/conversation"
)

// groupCache holds the groups of protected conversations. They are large and only commits need them,
// so they are evicted long before their actors. An entry is that of its actor's snapshot.
type groupCache struct {
	maxBytes int

	mu      sync.Mutex
	bytes   int
	entries map[*actor]*list.Element
	byUse   list.List // of *cachedGroup, least recently used first
}

type cachedGroup struct {
	actor *actor
	group *conversation.Group
	size  int
	used  time.Time
}

// get returns the actor's group, or nil.
func (c *groupCache) get(a *actor) *conversation.Group {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[a]
	if e == nil {
		return nil
	}
	c.byUse.MoveToBack(e)
	entry := e.Value.(*cachedGroup)
	entry.used = time.Now()
	return entry.group
}

// put replaces the actor's group, and evicts others to stay within maxBytes.
func (c *groupCache) put(a *actor, g *conversation.Group) {
	entry := &cachedGroup{actor: a, group: g, size: g.Size(), used: time.Now()}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(c.entries[a])
	if c.entries == nil {
		c.entries = map[*actor]*list.Element{}
	}
	c.entries[a] = c.byUse.PushBack(entry)
	c.bytes += entry.size
	for c.bytes > c.maxBytes {
		c.remove(c.byUse.Front())
	}
}

func (c *groupCache) drop(a *actor) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(c.entries[a])
}

// dropUnusedSince evicts the groups that were last used before t.
func (c *groupCache) dropUnusedSince(t time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for e := c.byUse.Front(); e != nil && e.Value.(*cachedGroup).used.Before(t); e = c.byUse.Front() {
		c.remove(e)
	}
	if len(c.entries) == 0 {
		c.entries = nil // a map does not shrink
	}
}

// remove does nothing if e is nil.
func (c *groupCache) remove(e *list.Element) {
	if e != nil {
		entry := c.byUse.Remove(e).(*cachedGroup)
		c.bytes -= entry.size
		delete(c.entries, entry.actor)
	}
}

// GroupBytes returns the memory that the groups of protected conversations use.
func (r *Registry) GroupBytes() int {
	r.groups.mu.Lock()
	defer r.groups.mu.Unlock()
	return r.groups.bytes
}

// evictGroupsLoop evicts unused groups until done is closed.
func (r *Registry) evictGroupsLoop(done <-chan struct{}) {
	ticker := time.NewTicker(r.cfg.GroupIdleTimeout / 2)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return
		case now := <-ticker.C:
			r.groups.dropUnusedSince(now.Add(-r.cfg.GroupIdleTimeout))
		}
	}
}

// supply loads what the first message needs, and returns the snapshot for the next round.
func (b *batch) supply(snap *snapshot, need error) (next *snapshot, err error) {
	defer b.r.journal.recoverPanic(&err)
	ctx, cancel := b.r.journal.withTimeout()
	defer cancel()
	if errors.Is(need, conversation.ErrNeedsConsent) {
		consent, err := b.r.cfg.Store.LoadConsent(ctx, b.a.convo)
		if err != nil {
			return nil, err
		}
		fresh := *snap
		fresh.state, b.consentFresh, b.idle, b.absent = snap.state.WithConsent(consent), true, consent.Idle, consent.Absent
		return &fresh, nil
	}
	if b.group = b.r.groups.get(b.a); b.group != nil {
		return snap, nil
	}
	source, err := b.r.cfg.Store.LoadGroup(ctx, b.a.convo)
	if err != nil {
		return nil, err
	}
	b.group = source.Restore()
	b.r.groups.put(b.a, b.group)
	return snap, nil
}
