package auth

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"catbird/conversation"
)

// fakeTokenStore is a UsedTokenStore that the nodes of a test share.
type fakeTokenStore struct {
	sync.Mutex
	ids  map[string]bool
	down bool
}

// Add implements UsedTokenStore.
func (f *fakeTokenStore) Add(ctx context.Context, _, id string, _ time.Duration) (bool, error) {
	f.Lock()
	defer f.Unlock()
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	if f.down {
		return false, errors.New("connection refused")
	}
	added := !f.ids[id]
	f.ids[id] = true
	return added, nil
}

func useToken(t *testing.T, r *replayCache, key string, want bool) {
	t.Helper()
	fresh, err := r.use(t.Context(), key, time.Minute)
	if err != nil || fresh != want {
		t.Errorf("%s is fresh: %v, %v; want %v", key, fresh, err, want)
	}
}

func twoNodes(size int) (store *fakeTokenStore, a, b *replayCache) {
	store = &fakeTokenStore{ids: map[string]bool{}}
	return store, newReplayCache(store, size, time.Now, nil), newReplayCache(store, size, time.Now, nil)
}

// A token can be used once in a cluster. While Redis is down it can be used once
// per node, except where it was used before.
func TestReplayCacheInCluster(t *testing.T) {
	t.Parallel()
	store, a, b := twoNodes(defaultReplayCacheSize)
	useToken(t, a, "one", true)
	useToken(t, a, "one", false)
	useToken(t, b, "one", false)
	store.down = true
	useToken(t, a, "one", false)
	useToken(t, a, "two", true)
	useToken(t, a, "two", false)
	useToken(t, b, "two", true)
	if n := testutil.ToFloat64(a.metrics.local); n != 1 {
		t.Errorf("%v checks counted as local, want 1", n)
	}
	store.down = false
	useToken(t, a, "two", false)
	useToken(t, b, "three", true)
	useToken(t, a, "three", false)
}

// A node whose memory is full relies on Redis, and refuses tokens without it.
func TestReplayCacheFullInCluster(t *testing.T) {
	t.Parallel()
	store, a, _ := twoNodes(shards)
	for i := range 10 * shards {
		key := fmt.Sprintf("%08d", i)
		useToken(t, a, key, true)
		useToken(t, a, key, false)
	}
	if n := testutil.ToFloat64(a.metrics.forgotten); n < 9*shards {
		t.Errorf("%v tokens counted as forgotten, want at least %d", n, 9*shards)
	}
	store.down = true
	overloaded := 0
	for i := range 10 * shards {
		if fresh, err := a.use(t.Context(), fmt.Sprintf("%08d", i), time.Minute); conversation.CodeOf(err) == conversation.Overloaded {
			overloaded++
		} else if fresh || err != nil {
			t.Errorf("token %d was used a second time: %v, %v", i, fresh, err)
		}
	}
	if overloaded < 9*shards {
		t.Errorf("%d tokens refused as overloaded, want at least %d", overloaded, 9*shards)
	}
}

func TestReplayCacheCallerCancels(t *testing.T) {
	t.Parallel()
	_, a, _ := twoNodes(defaultReplayCacheSize)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if fresh, err := a.use(ctx, "one", time.Minute); fresh || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, %v; want false, context.Canceled", fresh, err)
	}
	useToken(t, a, "one", false) // it may have been stored
}

func TestReplayCacheConcurrentUse(t *testing.T) {
	t.Parallel()
	_, a, b := twoNodes(defaultReplayCacheSize)
	var fresh atomic.Int32
	var wg sync.WaitGroup
	for i := range 60 {
		wg.Go(func() {
			if ok, err := []*replayCache{a, b}[i%2].use(t.Context(), "one", time.Minute); err != nil {
				t.Error(err)
			} else if ok {
				fresh.Add(1)
			}
		})
	}
	wg.Wait()
	if fresh.Load() != 1 {
		t.Errorf("the token was used %d times, want once", fresh.Load())
	}
}

func TestReplayCache(t *testing.T) {
	t.Parallel()
	now := newClock()
	m := newReplayCache(nil, defaultReplayCacheSize, now.Now, nil)
	use := func(jti string, ttl time.Duration, want bool) {
		t.Helper()
		fresh, err := m.use(t.Context(), jti, ttl)
		if err != nil || fresh != want {
			t.Errorf("%s: got %v, %v; want %v", jti, fresh, err, want)
		}
	}
	use("a", time.Minute, true)
	use("b", time.Hour, true)
	use("a", time.Minute, false)
	now.Add(time.Minute)
	use("a", time.Minute, false) // at least for its ttl
	now.Add(2 * replayStep)
	use("a", time.Minute, true)
	use("b", time.Hour, false)
	now.Add(2 * time.Hour)
	for i := range 1000 {
		use(fmt.Sprint("c", i), time.Minute, true)
	}
	count := 0
	for i := range m.shards {
		count += len(m.shards[i].used)
	}
	if count != 1000 {
		t.Errorf("%d tokens are recorded after the others have expired, want 1000", count)
	}
}

func TestReplayCacheRejectsTokensWhenFull(t *testing.T) {
	t.Parallel()
	now := newClock()
	m := newReplayCache(nil, 10*shards, now.Now, nil)
	accepted := []string{}
	for i := range 100 * shards {
		jti := fmt.Sprintf("%08d", i) // each belongs to another account
		fresh, err := m.use(t.Context(), jti, time.Minute)
		if fresh && err == nil {
			accepted = append(accepted, jti)
		} else {
			wantCode(t, err, conversation.Overloaded)
		}
	}
	if len(accepted) != 10*shards {
		t.Errorf("%d tokens accepted, want %d", len(accepted), 10*shards)
	}
	for _, jti := range accepted {
		if fresh, err := m.use(t.Context(), jti, time.Minute); fresh || err != nil {
			t.Errorf("%s: second use got %v, %v", jti, fresh, err)
		}
	}
	now.Add(time.Hour)
	if fresh, err := m.use(t.Context(), "later", time.Minute); !fresh || err != nil {
		t.Errorf("got %v, %v after the others have expired", fresh, err)
	}
}

// Even if some accounts use as many tokens as they can, others can still use tokens.
func TestReplayCacheLeavesRoomForOthers(t *testing.T) {
	t.Parallel()
	m := newReplayCache(nil, 4096*shards, newClock().Now, nil)
	for account := range 50 {
		rejected := 0
		for n := 0; rejected < shards; n++ {
			if fresh, _ := m.use(t.Context(), fmt.Sprintf("%08d %d", account, n), time.Hour); !fresh {
				rejected++
			}
		}
	}
	for n := range 50 {
		if fresh, err := m.use(t.Context(), fmt.Sprintf("other    %d", n), time.Hour); !fresh || err != nil {
			t.Fatalf("token %d of another account: %v, %v", n, fresh, err)
		}
	}
}
