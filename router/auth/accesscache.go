package auth

import (
	"context"
	"crypto/sha256"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"catbird/persistence"
)

const (
	// accessTokenCacheTTL is how long a node accepts a token without looking in the store.
	accessTokenCacheTTL = time.Minute
	// tokensPerLookup limits the tokens in one statement.
	tokensPerLookup = 100
)

type tokenHash = [sha256.Size]byte

// accessCache holds the access tokens that the store has confirmed within the last minute. When it looks up one token,
// it also checks other tokens again whose last lookup is over a minute old, so that many sessions need few statements.
type accessCache struct {
	*tokenCache[claims]

	mu       sync.Mutex
	lookedUp *simplelru.LRU[tokenHash, time.Time] // in the order of their last lookup
}

func newAccessCache(size int) *accessCache {
	return &accessCache{tokenCache: newTokenCache[claims](size), lookedUp: newLRU[tokenHash, time.Time](size)}
}

// lookUp returns the caller of each wanted token, or the zero value if the store has no valid one.
func (c *accessCache) lookUp(ctx context.Context, store AccessTokenStore, wanted []tokenHash, now time.Time) (map[tokenHash]Caller, error) {
	hashes := c.begin(wanted, now)
	rows, err := store.FindAccessTokens(ctx, hashes)
	if err != nil {
		return nil, err
	}
	found := make(map[tokenHash]persistence.ValidToken, len(rows))
	for _, t := range rows {
		found[tokenHash(t.Hash)] = t
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, h := range hashes {
		if t, ok := found[tokenHash(h)]; !ok {
			c.lookedUp.Remove(tokenHash(h))
			c.remove(tokenHash(h))
		} else if c.lookedUp.Contains(tokenHash(h)) { // otherwise, the token was dropped while the statement ran
			c.add(tokenHash(h), &claims{Issuer: t.DID, device: t.Device}, now.Add(min(t.Valid, accessTokenCacheTTL)))
		}
	}
	callers := make(map[tokenHash]Caller, len(wanted))
	for _, hash := range wanted {
		callers[hash] = Caller{found[hash].DID, found[hash].Device}
	}
	return callers, nil
}

// begin returns the hashes for one statement: the wanted tokens, and cached tokens that are due to be checked again.
func (c *accessCache) begin(wanted []tokenHash, now time.Time) (hashes [][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	add := func(hash tokenHash) {
		c.lookedUp.Add(hash, now)
		hashes = append(hashes, hash[:])
	}
	for _, hash := range wanted {
		add(hash)
	}
	for len(hashes) < tokensPerLookup {
		hash, last, _ := c.lookedUp.GetOldest()
		if now.Sub(last) < accessTokenCacheTTL {
			break
		}
		add(hash)
	}
	return hashes
}

func (c *accessCache) forget(hash tokenHash) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lookedUp.Remove(hash)
	c.remove(hash)
}
