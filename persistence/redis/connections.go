package redis

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"

	"catbird/internal/ctxwait"
)

// minReplaceInterval limits how often connections are replaced. Each replacement makes the nodes
// compare their subscriptions with the database.
const minReplaceInterval = 2 * time.Second

// connections are all connections of a Client, for commands and for Pub/Sub. They are replaced together, because the
// address of a managed Redis moves in a failover, and a connection to the former master stays open. On such a
// connection, only writes fail. Published messages reach nobody and subscriptions receive nothing, without any error.
type connections struct {
	client redis.UniversalClient
	// afterRetire runs f once the connections have been replaced, unless stop is called first.
	afterRetire func(f func()) (stop func() bool)
	retire      func()
}

// newConnections returns connections that are opened on first use.
func (r *Client) newConnections() *connections {
	inUse, retire := context.WithCancel(context.Background())
	afterRetire := func(f func()) func() bool { return context.AfterFunc(inUse, f) }
	return &connections{r.open(), afterRetire, retire}
}

// open returns a new client of go-redis. The caller must close it.
func (r *Client) open() redis.UniversalClient {
	o := *r.options
	return redis.NewUniversalClient(&o)
}

// distrust makes the probe replace the connections, even if they pass its check.
func (r *Client) distrust() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stale.Store(true)
	r.startProbe()
}

// replaceConnections replaces all connections if new ones pass the check. Otherwise it keeps them,
// because they may still serve some calls. Only the probe calls it.
func (r *Client) replaceConnections() {
	if time.Since(r.replaced) < minReplaceInterval {
		return
	}
	next := r.newConnections()
	ctx, cancel := context.WithTimeout(r.ctx, r.timeout)
	defer cancel()
	if err := r.checkCommands(ctx, next.client); err != nil {
		next.retire()
		_ = next.client.Close() // nothing uses it
		return
	}
	old := r.connections.Swap(next)
	r.replaced = time.Now()
	r.stale.Store(false)
	r.recordResponse()
	r.log.Info("replaced the connections to redis")
	old.retire()
	r.wg.Go(func() {
		ctxwait.Sleep(r.ctx, r.timeout) // lets running calls finish
		_ = old.client.Close()          // nothing uses it
	})
}
