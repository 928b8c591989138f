package auth

import (
	"context"
	"net/url"
	"time"

	"github.com/bluesky-social/indigo/atproto/syntax"
)

// recentAge is how long after a fetch for a key the check of the account's status can use its result.
const recentAge = 5 * time.Second

// recentFetch is what the fetch of a key has found out about the account's PDS. Either pds or err is set.
type recentFetch struct {
	at  time.Time
	pds *url.URL
	err error
}

// takeRecent returns the result of a fetch that is in progress or has just ended, or nil. It returns each result
// once, because only the request that has caused the fetch can rely on it: the account may move to another PDS.
func (r *DIDResolver) takeRecent(ctx context.Context, did syntax.DID) *recentFetch {
	r.mu.Lock()
	f := r.fetches[string(did)]
	r.mu.Unlock()
	if f != nil {
		select {
		case <-f.done:
		case <-ctx.Done():
			return &recentFetch{err: ctx.Err()}
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	cached, _ := r.keys.Peek(string(did))
	recent := cached.recent
	if recent == nil || r.config.Clock().Sub(recent.at) >= recentAge {
		return nil
	}
	cached.recent = nil
	r.keys.Add(string(did), cached)
	return recent
}
