package router

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"catbird/conversation"
)

// inFlight limits how many requests are processed concurrently and how much memory their
// bodies and responses use, for the whole node and for each account. Requests beyond a
// limit fail immediately; they never wait.
type inFlight struct {
	maxRequests, maxBytes int64
	requests, bytes       atomic.Int64
	seed                  maphash.Seed
	shards                [16]struct { // by hash of the account
		sync.Mutex
		accounts map[string]usage // only accounts with requests in flight
	}
}

// usage is what the requests in flight of one account use.
type usage struct{ requests, bytes int64 }

func newInFlight(maxRequests, maxBytes int64) *inFlight {
	f := &inFlight{maxRequests: maxRequests, maxBytes: maxBytes, seed: maphash.MakeSeed()}
	for i := range f.shards {
		f.shards[i].accounts = map[string]usage{}
	}
	return f
}

// One account may use 1/maxAccountShare of the node's limits while no other account has requests in
// flight. The largest request fits into that share; see TestReservedBytesMatchAllocatedBytes.
const maxAccountShare = 4

// accountLimit returns how much of limit one account may use while all accounts
// together use total. It decreases with the square of what is free, so n accounts that
// use as much as they can still leave about limit/(1+n/4) to others.
func accountLimit(limit, total int64) int64 {
	free := float64(limit - total)
	return int64(free * free / float64(limit) / maxAccountShare)
}

// acquire counts the request toward the limits until release.
func (f *inFlight) acquire(r *request, account string) error {
	if !f.add(account, usage{requests: 1}) {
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
	f.add(r.account, usage{-1, -r.reserved})
	r.account, r.reserved = "", 0
}

// reserve counts n more bytes of memory for the request until release.
func (f *inFlight) reserve(r *request, n int64) error {
	if !f.add(r.account, usage{bytes: n}) {
		return conversation.NewError(conversation.Overloaded, "the requests of this account in progress are too large")
	}
	r.reserved += n
	if f.bytes.Add(n) > f.maxBytes {
		return conversation.NewError(conversation.Overloaded, "the requests in progress are too large")
	}
	return nil
}

// add adds change to the account's usage and reports whether it stays within the
// account's limits. If not, the usage stays as it was.
func (f *inFlight) add(account string, change usage) bool {
	s := &f.shards[maphash.String(f.seed, account)%uint64(len(f.shards))]
	s.Lock()
	defer s.Unlock()
	u := s.accounts[account]
	u.requests += change.requests
	u.bytes += change.bytes
	switch {
	case u == usage{}:
		delete(s.accounts, account)
	case change.requests > 0 && u.requests > max(1, accountLimit(f.maxRequests, f.requests.Load())),
		change.bytes > 0 && u.bytes > accountLimit(f.maxBytes, f.bytes.Load()):
		return false
	default:
		s.accounts[account] = u
	}
	return true
}
