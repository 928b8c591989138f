package redis

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"catbird/internal/ctxwait"
)

// A subscription that is connected to the wrong server still gets responses to its pings, so pings cannot detect that
// fault. Instead, each receiver regularly publishes an empty message, called an echo, to a channel of its own, and
// checks that the echo arrives.
const (
	echoInterval = 2 * time.Second
	// maxMissedEchoes allows for one echo that is published while the receiver reconnects.
	maxMissedEchoes = 2
	// Every addressEchoes-th echo uses a new connection. That finds a moved address even if the former
	// master still accepts writes.
	addressEchoes = 5
)

var errNoEcho = errors.New("redis subscribe: the subscription misses what this node publishes")

// watchEchoes reports a subscription that misses messages, and has the connections replaced. It runs
// until ctx is done.
func (c *Channels) watchEchoes(ctx context.Context) {
	ctxwait.Sleep(ctx, echoInterval)
	for received, missed := 1, 0; ctx.Err() == nil; {
		c.heard.Store(false)
		counted, err := c.publishEcho(ctx, received%addressEchoes == 0)
		switch {
		case !ctxwait.Sleep(ctx, echoInterval):
		case err != nil, counted && c.heard.Load(): // if publishing has failed, the Client handles that failure
			received, missed = received+1, 0
		default:
			if missed++; missed >= maxMissedEchoes {
				missed = 0
				c.client.rejections.Record(causeSubscription.Cause, errNoEcho)
				c.client.distrust()
			}
		}
	}
}

// publishEcho publishes an echo, and reports whether the server counted the subscription among the echo's receivers.
// The arrival of the echo is not enough. A subscription at a replica receives the master's messages too, but the master
// does not count it, and [Channels.NoReceivers] relies on that count.
func (c *Channels) publishEcho(ctx context.Context, newConnection bool) (counted bool, err error) {
	cluster := c.client.isCluster() // in a Redis Cluster, each server counts only its own receivers, and no address moves
	publish := func(ctx context.Context, client redis.UniversalClient) error {
		receivers, err := client.Publish(ctx, c.prefix+c.echo, "").Result()
		counted = receivers > 0 || cluster
		return err
	}
	if !newConnection || cluster {
		err = c.client.call(ctx, "check", publish)
		return counted, err
	}
	client := c.client.open()
	defer func() { _ = client.Close() }() // the echo is already published, or has failed
	ctx, cancel := context.WithTimeout(ctx, c.client.timeout)
	defer cancel()
	err = publish(ctx, client)
	return counted, err
}
