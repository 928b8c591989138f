package redis

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// Record is the key {label}:moderation, which has the record of bans and erasures of a cluster that has no other
// place for it. It does not expire.
type Record struct {
	Client *Client
	Label  string
}

func (r Record) key() string { return r.Label + ":moderation" }

// Get returns the value, or nil if there is none.
func (r Record) Get(ctx context.Context) (value []byte, err error) {
	err = r.Client.call(ctx, "record", func(ctx context.Context, c redis.UniversalClient) (err error) {
		if value, err = c.Get(ctx, r.key()).Bytes(); errors.Is(err, redis.Nil) {
			return nil
		}
		return err
	})
	return value, err
}

// Set replaces the value.
func (r Record) Set(ctx context.Context, value []byte) error {
	return r.Client.call(ctx, "record", func(ctx context.Context, c redis.UniversalClient) error {
		return c.Set(ctx, r.key(), value, 0).Err()
	})
}

// Durable reports whether every master has an append-only file. It returns false if a server does not allow INFO.
func (r Record) Durable(ctx context.Context) (bool, error) {
	var volatile atomic.Bool
	err := r.Client.call(ctx, "record", func(ctx context.Context, _ redis.UniversalClient) error {
		return r.Client.forEachMaster(ctx, func(ctx context.Context, master *redis.Client) error {
			info := master.InfoMap(ctx, "persistence")
			if err := info.Err(); err != nil && isUnavailable(err) {
				return err
			}
			if info.Item("Persistence", "aof_enabled") != "1" {
				volatile.Store(true)
			}
			return nil
		})
	})
	return !volatile.Load(), err
}
