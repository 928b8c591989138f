package auth

import (
	"crypto/sha256"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// shards is the number of locks in each cache, to reduce contention.
const shards = 16

// tokenCache is an LRU cache of the claims of valid tokens. Its keys are hashes, so it does
// not contain the tokens themselves.
type tokenCache struct {
	shards [shards]struct {
		sync.Mutex
		lru *simplelru.LRU[[sha256.Size]byte, verifiedToken]
	}
}

type verifiedToken struct {
	claims  *claims
	expires time.Time // when the cache entry expires, not the token
}

func newTokenCache(size int) *tokenCache {
	c := &tokenCache{}
	for i := range c.shards {
		c.shards[i].lru = newLRU[[sha256.Size]byte, verifiedToken](size / shards)
	}
	return c
}

// get returns the claims of a token, or nil if it is not in the cache. The caller must
// check them again: the token may have expired or be for another method.
func (c *tokenCache) get(sum [sha256.Size]byte, now time.Time) *claims {
	s := &c.shards[sum[0]%shards]
	s.Lock()
	defer s.Unlock()
	t, ok := s.lru.Get(sum)
	if !ok || !now.Before(t.expires) {
		return nil
	}
	return t.claims
}

func (c *tokenCache) remove(sum [sha256.Size]byte) {
	s := &c.shards[sum[0]%shards]
	s.Lock()
	defer s.Unlock()
	s.lru.Remove(sum)
}

func (c *tokenCache) add(sum [sha256.Size]byte, claims *claims, expires time.Time) {
	s := &c.shards[sum[0]%shards]
	s.Lock()
	defer s.Unlock()
	s.lru.Add(sum, verifiedToken{claims, expires})
}

// newLRU returns a cache for size entries, at least one.
func newLRU[K comparable, V any](size int) *simplelru.LRU[K, V] {
	lru, err := simplelru.NewLRU[K, V](max(size, 1), nil)
	if err != nil {
		panic("auth: " + err.Error()) // fails only for sizes below 1
	}
	return lru
}
