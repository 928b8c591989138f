package auth

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/conversation"
)

// UsedTokenStore records the IDs of used tokens for all nodes of a cluster.
type UsedTokenStore interface {
	// Add records id for ttl and reports whether it was new. An error of type *[conversation.Error]
	// rejects the token. Any other error means that the store is unreachable.
	Add(ctx context.Context, account, id string, ttl time.Duration) (added bool, err error)
}

const (
	defaultReplayCacheSize = 1 << 21
	// replayStep is the precision with which tokens expire from the cache.
	replayStep = 8 * time.Second
	// An account may use at most 1/replayShare of an empty cache.
	replayShare = 8
)

// replayCache allows each token to be used once. In a cluster, the nodes share a
// UsedTokenStore; while it is unreachable, and on a single node, a token can be used
// once per node.
//
// The in-memory record takes about 60 bytes per token. Its size is limited, and it never forgets a
// token before its TTL has passed. The fuller it is, the smaller the part that one account can use,
// so that there is always room for others.
type replayCache struct {
	shared  UsedTokenStore // nil on a single node
	clock   func() time.Time
	metrics *replayMetrics
	shards  [shards]replayShard
}

type (
	replayID  [16]byte
	accountID [accountPrefix]byte
)

type replayShard struct {
	sync.Mutex
	size     int
	used     map[replayID]accountID
	accounts map[accountID]int    // number of tokens in used, by account
	expiring map[int64][]replayID // by the step in which they expire
	swept    int64                // the step up to which expired tokens were deleted
}

// newReplayCache returns a cache that remembers size tokens itself. The default
// of two million is enough for 17,000 requests per second with a TTL of 2 minutes.
func newReplayCache(shared UsedTokenStore, size int, clock func() time.Time, reg prometheus.Registerer) *replayCache {
	r := &replayCache{shared: shared, clock: clock, metrics: newReplayMetrics(reg)}
	for i := range r.shards {
		r.shards[i] = replayShard{
			size:     max(1, size/shards),
			used:     map[replayID]accountID{},
			accounts: map[accountID]int{},
			expiring: map[int64][]replayID{},
		}
	}
	return r
}

// use marks the token with the given key as used for ttl, and reports whether this
// was the first time. The first accountPrefix characters of key identify the
// account. It returns Overloaded if the account has used too many tokens to
// remember another, the shared store's rejection, and an error if ctx is done.
func (r *replayCache) use(ctx context.Context, key string, ttl time.Duration) (fresh bool, err error) {
	sum := sha256.Sum256([]byte(key))
	var account accountID
	copy(account[:], key)
	known, stored := r.shards[sum[16]%shards].add(replayID(sum[:16]), account, r.clock(), ttl)
	if known {
		r.metrics.replays.Inc()
		return false, nil
	}
	if r.shared != nil {
		added, err := r.shared.Add(ctx, string(account[:]), hex.EncodeToString(sum[:16]), ttl)
		var rejection *conversation.Error
		switch {
		case err == nil && !added:
			r.metrics.replays.Inc()
			return false, nil
		case err == nil:
			r.metrics.fresh.Inc()
			if !stored {
				r.metrics.forgotten.Inc()
			}
			return true, nil
		case errors.As(err, &rejection):
			return false, rejection
		case ctx.Err() != nil:
			return false, ctx.Err()
		}
	}
	if !stored {
		return false, conversation.NewError(conversation.Overloaded, "this account has used too many tokens recently")
	}
	r.metrics.local.Inc()
	return true, nil
}

// add stores a token if it is not known and there is room for it.
func (s *replayShard) add(id replayID, account accountID, now time.Time, ttl time.Duration) (known, stored bool) {
	s.Lock()
	defer s.Unlock()
	s.sweep(stepOf(now))
	if _, ok := s.used[id]; ok {
		return true, true
	}
	free := s.size - len(s.used)
	if free <= 0 || s.accounts[account] >= max(1, free*free/s.size/replayShare) {
		return false, false
	}
	s.used[id] = account
	s.accounts[account]++
	end := stepOf(now.Add(ttl)) + 1
	s.expiring[end] = append(s.expiring[end], id)
	return false, true
}

func stepOf(t time.Time) int64 { return t.Unix() / int64(replayStep/time.Second) }

// sweep deletes the tokens that expired before the step now.
func (s *replayShard) sweep(now int64) {
	if now <= s.swept {
		return
	}
	for end, ids := range s.expiring {
		if end >= now {
			continue
		}
		for _, id := range ids {
			account := s.used[id]
			if s.accounts[account]--; s.accounts[account] == 0 {
				delete(s.accounts, account)
			}
			delete(s.used, id)
		}
		delete(s.expiring, end)
	}
	s.swept = now
}
