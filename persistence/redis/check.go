package redis

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	// checkKeys is the number of keys that a check spreads over the slots of a cluster, to reach more
	// than one of its servers.
	checkKeys = 16
	checkTTL  = 10 * time.Second
	// checkChannel has no receivers other than checks.
	checkChannel = "check"
)

// Verify tries every command that a node needs, on the keys and channels of Config.Label. It returns
// an error with the cause and the fix if the setup is wrong. It returns nil if Redis is down, full or
// read-only, because that may pass: the client then repeats the check in the background, and
// reports the result through [Client.Up] and [Client.Problems].
func (r *Client) Verify(ctx context.Context) error {
	var err error
	for range maxFailures {
		if err = r.check(ctx); err == nil {
			err = r.try(ctx, "subscribe", r.checkSubscribe)
		}
		if c, _ := causeOf(err); c.setup {
			return fmt.Errorf("%s (%w)", c.Problem, replyOf(err))
		}
		if !errors.Is(err, ErrUnavailable) {
			break
		}
	}
	return context.Cause(ctx)
}

// replyOf returns the error reply in err.
func replyOf(err error) error {
	if reply, ok := errors.AsType[redis.Error](err); ok {
		return reply
	}
	return err
}

// check tries the commands of a node in one round trip, except for subscribing, which
// [Channels.Run] keeps trying. Without a label, it only pings.
func (r *Client) check(ctx context.Context) error {
	return r.try(ctx, "check", r.checkCommands)
}

func (r *Client) checkCommands(ctx context.Context, c redis.UniversalClient) error {
	if r.label == "" {
		return c.Ping(ctx).Err()
	}
	_, err := c.Pipelined(ctx, func(p redis.Pipeliner) error {
		r.queueCheck(ctx, p)
		return nil
	})
	return err
}

func (r *Client) queueCheck(ctx context.Context, p redis.Pipeliner) {
	for i := range checkKeys {
		p.Set(ctx, r.label+":jti:check:"+strconv.Itoa(i), 1, checkTTL)
	}
	for _, kind := range []string{"session", "convo", "jti"} {
		key := r.label + ":" + kind + ":check:" + rand.Text()
		p.Set(ctx, key, 1, checkTTL)
		p.Get(ctx, key)
		p.PExpire(ctx, key, checkTTL)
		p.Eval(ctx, "return 1", []string{key})
		p.Del(ctx, key)
	}
	channel := channelPrefix(r.label) + checkChannel
	p.Publish(ctx, channel, "")
	if !r.isCluster() {
		p.PubSubNumSub(ctx, channel)
	}
	p.Ping(ctx)
}

func (r *Client) checkSubscribe(ctx context.Context, c redis.UniversalClient) error {
	conn := c.Subscribe(ctx)
	defer func() { _ = conn.Close() }()
	for _, command := range []func(context.Context, ...string) error{conn.Subscribe, conn.Unsubscribe} {
		if err := command(ctx, channelPrefix(r.label)+checkChannel); err != nil {
			return err
		}
		if _, err := conn.ReceiveTimeout(ctx, r.timeout); err != nil {
			return err
		}
	}
	return nil
}
