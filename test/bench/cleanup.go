package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"catbird/internal/ctxwait"
	"catbird/internal/workload"
)

const (
	// cleanupLock is the advisory lock that a node holds while it deletes expired rows.
	cleanupLock = 0x63617462697265
	// backlogLoad is how long the load runs before its messages expire.
	backlogLoad = 30 * time.Second
	// cleanupLimit includes the minute that may pass before the node's next cleanup.
	cleanupLimit = 3 * time.Minute
)

// cleanupUnderLoad measures how fast one node deletes a backlog of expired messages while it is
// under full load.
func (s *suite) cleanupUnderLoad(ctx context.Context) (results []result, err error) {
	const round = 2 * (backlogLoad + cleanupLimit)
	c := &chatCluster{}
	defer func() { err = errors.Join(err, c.close()) }()
	if err = c.start(ctx, s.dir, layout{nodes: 1, settings: []string{"RATE_LIMIT_RPS=0"}}); err != nil {
		return nil, err
	}
	if err = c.addSenders(ctx, workload.Config{Conversations: reduced(chatConversations), Clients: nodeClients, Duration: round, Observe: c.observe}); err != nil {
		return nil, err
	}
	if _, err = c.db.Exec(ctx, "SELECT pg_advisory_lock($1)", int64(cleanupLock)); err != nil {
		return nil, fmt.Errorf("pause the cleanup: %w", err)
	}
	if brief { // a brief run mostly waits for the next cleanup, so it uses a fixed rate
		c.engines[0].Adjust(round, s.Rate)
	}
	var load sync.WaitGroup
	load.Go(func() { c.engines[0].Load(ctx) })
	defer load.Wait()
	defer c.engines[0].Stop()

	ctxwait.Sleep(ctx, time.Second) // lets the connections start
	start, err := c.awaitDeleted(ctx, 0)
	if err != nil {
		return nil, err
	}
	ctxwait.Sleep(ctx, shortened(backlogLoad))
	end, err := c.awaitDeleted(ctx, 0)
	if err != nil {
		return nil, err
	}
	before := end.since(start)
	expired, err := c.db.Exec(ctx, `WITH resumed AS (SELECT pg_advisory_unlock($1))
		UPDATE messages SET expires_at = created_at - interval '1 hour' FROM resumed WHERE message_type = 'app'`, int64(cleanupLock))
	if err != nil {
		return nil, fmt.Errorf("expire the messages: %w", err)
	}
	if start, err = c.awaitDeleted(ctx, 1); err != nil {
		return nil, err
	}
	if end, err = c.awaitDeleted(ctx, float64(expired.RowsAffected())); err != nil {
		return nil, err
	}
	return []result{cleanupResult(before, end.since(start))}, nil
}

func cleanupResult(before, during cleanupSample) result {
	deleted, arrived := during.deleted/during.seconds, before.sent/before.seconds
	perMessage := before.databaseMillis * 1e3 / before.sent
	return result{
		Name: "messages deleted under full load / messages arriving without a cleanup", Ratio: deleted / arrived,
		Catbird: fmt.Sprintf("%.0f/s", deleted), Baseline: fmt.Sprintf("%.0f/s", arrived), Valid: true,
		Notes: fmt.Sprintf("%.0f/s arrived meanwhile; PostgreSQL's CPU: %.0f µs to store, %.0f µs to delete",
			during.sent/during.seconds, perMessage, (during.databaseMillis*1e3-during.sent*perMessage)/during.deleted),
	}.require(atLeast(1), deleted/arrived)
}

// cleanupSample holds counters, or their differences.
type cleanupSample struct{ seconds, sent, deleted, databaseMillis float64 }

func (a cleanupSample) since(b cleanupSample) cleanupSample {
	return cleanupSample{a.seconds - b.seconds, a.sent - b.sent, a.deleted - b.deleted, a.databaseMillis - b.databaseMillis}
}

// awaitDeleted returns the counters as soon as the node has deleted at least n messages.
func (c *chatCluster) awaitDeleted(ctx context.Context, n float64) (cleanupSample, error) {
	ctx, cancel := context.WithTimeout(ctx, cleanupLimit)
	defer cancel()
	for {
		deleted, err := readMetric(c.bed.Nodes()[0].ClientAddr(), `housekeeping_removed_total{kind="messages"}`)
		if err != nil {
			return cleanupSample{}, err
		}
		if deleted >= n {
			micros, countErr := postgresCPU(ctx, c.db)
			c.mu.Lock()
			sent := len(c.sends)
			c.mu.Unlock()
			return cleanupSample{float64(time.Now().UnixMilli()) / 1e3, float64(sent), deleted, micros / 1e3}, countErr
		}
		if !ctxwait.Sleep(ctx, 200*time.Millisecond) {
			return cleanupSample{}, fmt.Errorf("the node has deleted %.0f of %.0f messages: %w", deleted, n, ctx.Err())
		}
	}
}
