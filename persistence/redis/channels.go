package redis

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	// joinTimeout limits the wait until Redis confirms new channels.
	joinTimeout = 2 * time.Second
	// subscribeBatch is the number of channels in one command.
	subscribeBatch = 1000
)

// Channels are Redis Pub/Sub channels. A receiver misses the messages that are published
// while it is disconnected, and is notified of the interruption.
//
// All methods are safe for concurrent use.
type Channels struct {
	client *Client
	prefix string
	echo   string      // the channel that only this receiver joins
	heard  atomic.Bool // a message has arrived since the last echo was published

	mu      sync.Mutex
	joined  map[string]struct{}
	conn    *redis.PubSub            // nil while there is no connection
	waiting map[string]chan struct{} // Join calls, by the payload of their ping
	pings   int
}

// NewChannels returns channels whose names begin with label, which separates clusters that
// share one Redis.
func NewChannels(client *Client, label string) *Channels {
	return &Channels{
		client: client, prefix: channelPrefix(label), echo: "echo:" + rand.Text(),
		joined: map[string]struct{}{}, waiting: map[string]chan struct{}{},
	}
}

func channelPrefix(label string) string { return label + ":events:" }

// Up reports whether Redis is considered reachable.
func (c *Channels) Up() bool { return c.client.Up() }

// Publish sends one message to each channel, in order. received reports whether any channel had a
// receiver.
func (c *Channels) Publish(ctx context.Context, channels []string, messages [][]byte) (received bool, err error) {
	err = c.client.call(ctx, "publish", func(ctx context.Context, client redis.UniversalClient) error {
		results, err := client.Pipelined(ctx, func(p redis.Pipeliner) error {
			for i, name := range channels {
				p.Publish(ctx, c.prefix+name, messages[i])
			}
			return nil
		})
		received = slices.ContainsFunc(results, func(r redis.Cmder) bool { return r.(*redis.IntCmd).Val() > 0 })
		return err
	})
	return received, err
}

// NoReceivers reports whether none of the channels has a receiver. It returns false if that is not
// known: after an error, and on a Redis Cluster, where each server counts only its own receivers.
func (c *Channels) NoReceivers(ctx context.Context, channels []string) bool {
	if c.client.isCluster() {
		return false
	}
	var receivers int64
	err := c.client.call(ctx, "publish", func(ctx context.Context, client redis.UniversalClient) error {
		counts, err := client.PubSubNumSub(ctx, c.withPrefix(channels)...).Result()
		for _, n := range counts {
			receivers += n
		}
		return err
	})
	return err == nil && receivers == 0
}

func (c *Channels) withPrefix(channels []string) []string {
	names := make([]string, len(channels))
	for i, name := range channels {
		names[i] = c.prefix + name
	}
	return names
}

// Join adds channels to those that Run receives. When it returns nil, everything published
// from now on will be received, or Run will report an interruption.
func (c *Channels) Join(ctx context.Context, channels []string) error {
	ping := make(chan struct{})
	c.mu.Lock()
	for _, name := range channels {
		c.joined[name] = struct{}{}
	}
	conn := c.conn
	if conn == nil || len(channels) == 0 { // Run joins them when it connects
		c.mu.Unlock()
		return nil
	}
	c.pings++
	payload := strconv.Itoa(c.pings)
	c.waiting[payload] = ping
	c.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	err := c.subscribe(ctx, conn, channels)
	if err == nil {
		err = conn.Ping(ctx, payload) // Redis responds after it has joined the channels
	}
	if err == nil {
		select {
		case <-ping: // also closed if the connection is lost
			return nil
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	_ = conn.Close() // Run connects again, joins all channels and reports the interruption
	c.mu.Lock()
	delete(c.waiting, payload)
	c.mu.Unlock()
	if errors.Is(err, context.Canceled) {
		return fmt.Errorf("redis subscribe: %w", err)
	}
	return nil
}

func (c *Channels) subscribe(ctx context.Context, conn *redis.PubSub, channels []string) error {
	for chunk := range slices.Chunk(channels, subscribeBatch) {
		if err := conn.Subscribe(ctx, c.withPrefix(chunk)...); err != nil {
			return err
		}
	}
	return nil
}

// Leave removes channels.
func (c *Channels) Leave(ctx context.Context, channels []string) {
	c.mu.Lock()
	for _, name := range channels {
		delete(c.joined, name)
	}
	conn := c.conn
	c.mu.Unlock()
	if conn != nil && len(channels) > 0 && conn.Unsubscribe(ctx, c.withPrefix(channels)...) != nil {
		_ = conn.Close() // Run connects again
	}
}

// Run passes each message to receive until ctx is done. It calls connected after each new
// connection: earlier messages may have been lost, also those that Publish has sent without an error.
func (c *Channels) Run(ctx context.Context, receive func(message []byte), connected func()) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { c.watchEchoes(ctx) })
	for wait := minProbeWait; ctx.Err() == nil; wait = min(2*wait, maxProbeWait) {
		began := time.Now()
		err := c.receive(ctx, receive, connected)
		if ctx.Err() != nil {
			return
		}
		c.client.recordError("subscribe", err)
		c.client.log.DebugContext(ctx, "connection for events lost", "error", err)
		if time.Since(began) > maxProbeWait {
			wait = minProbeWait
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// receive serves one connection.
func (c *Channels) receive(ctx context.Context, receive func([]byte), connected func()) error {
	current := c.client.connections.Load()
	conn := current.client.Subscribe(ctx) // connects with the first command
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer current.afterRetire(func() { _ = conn.Close() })()

	c.mu.Lock()
	c.conn = conn
	channels := slices.AppendSeq([]string{c.echo}, maps.Keys(c.joined))
	c.mu.Unlock()
	defer c.handleDisconnect()
	if err := c.subscribe(ctx, conn, channels); err != nil {
		return err
	}
	const first = "connected"
	if err := conn.Ping(ctx, first); err != nil {
		return err
	}
	for {
		message, err := conn.Receive(ctx) // watchEchoes ends a silent connection
		if err != nil {
			return err
		}
		switch m := message.(type) {
		case *redis.Message:
			c.heard.Store(true) // any message counts, because the echo may wait behind many
			if m.Channel != c.prefix+c.echo {
				receive([]byte(m.Payload))
			}
		case *redis.Pong:
			if m.Payload == first {
				connected()
			} else {
				c.finishJoin(m.Payload)
			}
		}
	}
}

// finishJoin unblocks the Join call whose ping had the given payload.
func (c *Channels) finishJoin(payload string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ping := c.waiting[payload]; ping != nil {
		close(ping)
		delete(c.waiting, payload)
	}
}

// handleDisconnect unblocks all Join calls. The next connection joins their channels.
func (c *Channels) handleDisconnect() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conn = nil
	for payload, ping := range c.waiting {
		close(ping)
		delete(c.waiting, payload)
	}
}
