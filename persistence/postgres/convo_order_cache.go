package postgres

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"catbird/persistence"
)

const (
	maxCachedOrders = 1024
	// maxCachedPositions limits all orders together, to about 16 MB with IDs of 32 characters.
	maxCachedPositions = 10 * orderWindow
	// orderLifetime limits how long a listing can miss a conversation that the caller joins during it.
	orderLifetime = time.Minute
)

// orderCache holds the orders of recent listings. The zero value is ready to use, and is safe for
// concurrent use.
type orderCache struct {
	mu        sync.Mutex
	lru       *simplelru.LRU[listingKey, cachedOrder] // nil until the first put
	positions int
}

type cachedOrder struct {
	convoOrder
	expires time.Time
}

// listingKey identifies a listing. It is a hash, because a cursor can be large.
type listingKey [sha256.Size]byte

func keyOfListing(q persistence.ConvosQuery, c cursor) listingKey {
	return sha256.Sum256(fmt.Append(nil, q.Caller, " ", c.Snapshot, " ", c.Began, q.Accepted != nil, q.Accepted != nil && *q.Accepted))
}

// get returns the cached order after a cursor, or an incomplete order without positions.
func (c *orderCache) get(q persistence.ConvosQuery, after cursor) convoOrder {
	var cached cachedOrder
	key := keyOfListing(q, after)
	c.mu.Lock()
	if c.lru != nil {
		cached, _ = c.lru.Get(key)
	}
	c.mu.Unlock()
	i := slices.Index(cached.positions, position{after.ID, after.Activity})
	if i < 0 || time.Now().After(cached.expires) {
		return convoOrder{after: after}
	}
	cached.after = after
	return cached.skip(i + 1)
}

// put caches an order, and evicts the least recently used ones above the limits.
func (c *orderCache) put(q persistence.ConvosQuery, o convoOrder) {
	key := keyOfListing(q, o.after)
	o.after = cursor{} // get does not need it
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lru == nil {
		evicted := func(_ listingKey, old cachedOrder) { c.positions -= len(old.positions) }
		c.lru, _ = simplelru.NewLRU(maxCachedOrders, evicted) // fails only for a size below 1
	}
	c.lru.Remove(key)
	c.lru.Add(key, cachedOrder{o, time.Now().Add(orderLifetime)})
	for c.positions += len(o.positions); c.positions > maxCachedPositions; {
		c.lru.RemoveOldest()
	}
}
