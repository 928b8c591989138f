package redis

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"catbird/internal/ctxwait"
)

// evictionInterval is how often the number of evicted keys is read. It is below rejection.Hold, so
// that continued evictions are reported without gaps.
const evictionInterval = 10 * time.Second

// watchEvictions reports when Redis evicts keys. A full server with an eviction policy accepts every
// write and drops other keys instead, so no call fails.
func (r *Client) watchEvictions() {
	counts := map[string]int64{}
	for warned := false; ctxwait.Sleep(r.ctx, evictionInterval); {
		if !r.Up() {
			continue
		}
		// Some providers do not allow INFO, which is worth one warning. An outage is not logged here, because it also
		// fails other calls, which report it.
		if err := r.checkEvictions(r.ctx, counts); err != nil && !warned && !isUnavailable(err) {
			warned = true
			r.log.Warn("cannot detect whether redis evicts used tokens: allow INFO, or make sure that maxmemory-policy is noeviction", "error", err)
		}
	}
}

// checkEvictions compares each master's number of evicted keys with counts, and updates counts.
func (r *Client) checkEvictions(ctx context.Context, counts map[string]int64) error {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	var mu sync.Mutex
	return r.forEachMaster(ctx, func(ctx context.Context, master *redis.Client) error {
		info := master.InfoMap(ctx, "stats")
		if err := info.Err(); err != nil {
			return err
		}
		count, _ := strconv.ParseInt(info.Item("Stats", "evicted_keys"), 10, 64) // 0 if the server does not count them
		mu.Lock()
		defer mu.Unlock()
		address := master.Options().Addr
		if last, ok := counts[address]; ok && count > last {
			r.rejections.Record(causeEviction.Cause, fmt.Errorf("%d keys were evicted", count-last))
		}
		counts[address] = count
		return nil
	})
}

func (r *Client) forEachMaster(ctx context.Context, f func(context.Context, *redis.Client) error) error {
	client := r.connections.Load().client
	if cluster, ok := client.(*redis.ClusterClient); ok {
		return cluster.ForEachMaster(ctx, f)
	}
	return f(ctx, client.(*redis.Client))
}
