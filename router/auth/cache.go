package auth

import (
	"crypto/sha256"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// shards is the number of locks in each cache, to reduce contention.
const shards = 16

// tokenCache is an LRU cache of what is known about tokens. Its keys are hashes, so it does
// not contain the tokens themselves.
type tokenCache[V any] struct {
	shards [shards]struct {
		sync.Mutex
		lru *simplelru.LRU[[sha256.Size]byte, cacheEntry[V]]
	}
}

type cacheEntry[V any] struct {
	value   *V
	expires time.Time // when the cache entry expires, not the token
}

func newTokenCache[V any](size int) *tokenCache[V] {
	c := &tokenCache[V]{}
	for i := range c.shards {
		c.shards[i].lru = newLRU[[sha256.Size]byte, cacheEntry[V]](size / shards)
	}
	return c
}

// get returns an entry, or nil if it is not in the cache. The caller must
// check claims again: the token may have expired or be for another method.
func (c *tokenCache[V]) get(sum [sha256.Size]byte, now time.Time) *V {
	s := &c.shards[sum[0]%shards]
	s.Lock()
	defer s.Unlock()
	t, ok := s.lru.Get(sum)
	if !ok || !now.Before(t.expires) {
		return nil
	}
	return t.value
}

func (c *tokenCache[V]) remove(sum [sha256.Size]byte) {
	s := &c.shards[sum[0]%shards]
	s.Lock()
	defer s.Unlock()
	s.lru.Remove(sum)
}

func (c *tokenCache[V]) add(sum [sha256.Size]byte, value *V, expires time.Time) {
	s := &c.shards[sum[0]%shards]
	s.Lock()
	defer s.Unlock()
	s.lru.Add(sum, cacheEntry[V]{value, expires})
}

// newLRU returns a cache for size entries, at least one.
func newLRU[K comparable, V any](size int) *simplelru.LRU[K, V] {
	lru, err := simplelru.NewLRU[K, V](max(size, 1), nil)
	if err != nil {
		panic("auth: " + err.Error()) // fails only for sizes below 1
	}
	return lru
}
