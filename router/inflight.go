package router

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"catbird/conversation"
	"catbird/internal/backlog"
)

// inFlight limits how many requests are processed concurrently and how much memory their
// bodies and responses use, for the whole node and for each account. Requests beyond a
// limit fail immediately. Only a largeRead waits.
type inFlight struct {
	maxRequests, maxBytes int64
	accountBytes          int64 // the share of one account
	requests, bytes       atomic.Int64
	reading               chan struct{} // one element for each largeRead in progress
	waiting               backlog.Queue // for reading
	seed                  maphash.Seed
	shards                [16]struct { // by hash of the account
		sync.Mutex
		accounts map[string]usage // only accounts with requests in flight
	}
}

// usage is what the requests in flight of one account use.
type usage struct{ requests, bytes int64 }

const (
	// The largest request fits into minInFlightBytes, and so does the largest response.
	minInFlightBytes = 96 << 20
	maxInFlightBytes = 512 << 20
	// memoryPerRead is how much memory a process needs for each largeRead that runs at the same time.
	memoryPerRead = 64 << 20
)

// newInFlight returns the limits for a process that may use this much memory.
func newInFlight(maxRequests, memory int64) *inFlight {
	f := &inFlight{
		maxRequests: maxRequests, maxBytes: min(max(memory/3, minInFlightBytes), maxInFlightBytes),
		reading: make(chan struct{}, min(max(memory/memoryPerRead, 1), maxRequests)), seed: maphash.MakeSeed(),
	}
	f.accountBytes = max(f.maxBytes/maxAccountShare, minInFlightBytes)
	for i := range f.shards {
		f.shards[i].accounts = map[string]usage{}
	}
	return f
}

// One account may use 1/maxAccountShare of the node's limits while no other account has requests in
// flight. Its share of the memory is at least minInFlightBytes.
const maxAccountShare = 4

// accountLimit returns how much of its share one account may use while the other requests
// use total of limit. It decreases with the square of what is free, so n accounts that
// use as much as they can still leave about limit/(1+n/4) to others.
func accountLimit(share, limit, total int64) int64 {
	free := float64(limit-total) / float64(limit)
	return int64(free * free * float64(share))
}

// awaitRead waits until a largeRead may run. The caller must then call endRead.
func (f *inFlight) awaitRead(r *request) error {
	defer f.waiting.Leave(f.waiting.Enter())
	select {
	case f.reading <- struct{}{}:
		r.reading = true
		return nil
	case <-r.ctx.Done():
		return errOverload
	}
}

// endRead lets the next largeRead run. A handler that has reserved its data calls it before a slow step.
func (f *inFlight) endRead(r *request) {
	if r.reading {
		r.reading = false
		<-f.reading
	}
}

// acquire counts the request toward the limits until release.
func (f *inFlight) acquire(r *request, account string) error {
	if !f.add(account, usage{requests: 1}, 0) {
		return conversation.NewError(conversation.Overloaded, "too many requests of this account are in progress")
	}
	r.account = account
	if f.requests.Add(1) > f.maxRequests {
		return conversation.NewError(conversation.Overloaded, "too many requests are in progress")
	}
	return nil
}

// release returns everything that the request has acquired and reserved.
func (f *inFlight) release(r *request) {
	if r.account == "" {
		return
	}
	f.requests.Add(-1)
	f.bytes.Add(-r.reserved)
	f.add(r.account, usage{-1, -r.reserved}, 0)
	r.account, r.reserved = "", 0
}

// reserve counts n more bytes of memory for the request until release.
func (f *inFlight) reserve(r *request, n int64) error {
	if !f.add(r.account, usage{bytes: n}, r.reserved) {
		return conversation.NewError(conversation.Overloaded, "the requests of this account in progress are too large")
	}
	r.reserved += n
	if f.bytes.Add(n) > f.maxBytes {
		return conversation.NewError(conversation.Overloaded, "the requests in progress are too large")
	}
	return nil
}

// add adds change to the account's usage and reports whether it stays within the
// account's limits. If not, the usage stays as it was. reserved is what the request already has.
func (f *inFlight) add(account string, change usage, reserved int64) bool {
	s := &f.shards[maphash.String(f.seed, account)%uint64(len(f.shards))]
	s.Lock()
	defer s.Unlock()
	u := s.accounts[account]
	u.requests += change.requests
	u.bytes += change.bytes
	switch {
	case u == usage{}:
		delete(s.accounts, account)
	case change.requests > 0 && u.requests > max(1, accountLimit(f.maxRequests/maxAccountShare, f.maxRequests, f.requests.Load())),
		change.bytes > 0 && u.bytes > accountLimit(f.accountBytes, f.maxBytes, f.bytes.Load()-reserved):
		return false
	default:
		s.accounts[account] = u
	}
	return true
}
