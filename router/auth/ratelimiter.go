package auth

import (
	"hash/maphash"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const defaultLimiterSize = 1 << 17

// RateLimiter limits the request rate of each caller with a token bucket. K identifies callers. It
// keeps a limited number of buckets and evicts the least recently used, which has had the longest
// time to refill. It is safe for concurrent use.
type RateLimiter[K comparable] struct {
	rate   float64 // requests per second
	burst  float64
	clock  func() time.Time
	seed   maphash.Seed
	shards [shards]struct {
		sync.Mutex
		buckets *simplelru.LRU[K, bucket]
	}
}

type bucket struct {
	tokens  float64
	updated time.Time
}

// Quota is the result of [RateLimiter.Take].
type Quota struct {
	OK        bool          // the request is within the limit
	Limit     int           // size of the bucket, which is the largest burst
	Remaining int           // requests that may follow immediately
	Reset     time.Duration // until the bucket is full again
	Retry     time.Duration // until the next request is within the limit; 0 if OK
}

// NewRateLimiter returns a RateLimiter for rate requests per second with bursts of up to burst
// requests. A burst of 0 means four times the rate, at least 1. If rate is not positive, it returns
// nil, which means no limit. A nil clock means time.Now.
func NewRateLimiter[K comparable](rate float64, burst int, clock func() time.Time) *RateLimiter[K] {
	return newRateLimiter[K](rate, burst, defaultLimiterSize, clock)
}

func newRateLimiter[K comparable](rate float64, burst, size int, clock func() time.Time) *RateLimiter[K] {
	if rate <= 0 {
		return nil
	}
	if burst <= 0 {
		burst = int(max(1, math.Ceil(4*rate)))
	}
	if clock == nil {
		clock = time.Now
	}
	l := &RateLimiter[K]{rate: rate, burst: float64(burst), clock: clock, seed: maphash.MakeSeed()}
	for i := range l.shards {
		l.shards[i].buckets = newLRU[K, bucket](size / shards)
	}
	return l
}

// Take counts one request of the caller.
func (l *RateLimiter[K]) Take(caller K) Quota { return l.TakeN(caller, 1) }

// TakeN counts a request that costs as much as n. It needs room for only one, so that it passes with any burst, and
// the caller's next request waits for the rest.
func (l *RateLimiter[K]) TakeN(caller K, n int) Quota {
	now := l.clock()
	s := &l.shards[maphash.Comparable(l.seed, caller)%shards]
	s.Lock()
	defer s.Unlock()
	b, found := s.buckets.Get(caller)
	if !found {
		b = bucket{tokens: l.burst, updated: now}
	}
	if passed := now.Sub(b.updated).Seconds(); passed > 0 {
		b.tokens, b.updated = min(l.burst, b.tokens+passed*l.rate), now
	}
	quota := Quota{OK: b.tokens >= 1, Limit: int(l.burst)}
	if quota.OK {
		b.tokens -= float64(n)
	} else {
		quota.Retry = l.refillTime(1 - b.tokens)
	}
	s.buckets.Add(caller, b)
	quota.Remaining = max(0, int(b.tokens))
	quota.Reset = l.refillTime(l.burst - b.tokens)
	return quota
}

// Exhausted reports whether the caller has reached the limit, without counting a request.
func (l *RateLimiter[K]) Exhausted(caller K) bool {
	s := &l.shards[maphash.Comparable(l.seed, caller)%shards]
	s.Lock()
	defer s.Unlock()
	b, found := s.buckets.Peek(caller)
	return found && b.tokens+l.clock().Sub(b.updated).Seconds()*l.rate < 1
}

// refillTime returns how long it takes until tokens are added to a bucket.
func (l *RateLimiter[K]) refillTime(tokens float64) time.Duration {
	return time.Duration(tokens / l.rate * float64(time.Second))
}
