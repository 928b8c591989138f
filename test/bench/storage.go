package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
)

const (
	storageMembers      = 10
	storageMessageBytes = 1024
)

// storageSize measures the size of messages, idempotency records and conversations in
// PostgreSQL, with indexes, after a VACUUM.
func (*suite) storageSize(ctx context.Context) (results []result, err error) {
	n, err := startLocalNode(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, n.close()) }()
	db, err := pgx.Connect(ctx, n.postgres.URL())
	if err != nil {
		return nil, fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	defer db.Close(ctx)
	groups, messages := make([]workload.Group, reduced(1200)), reduced(10_000)
	for i := range groups { // the lengths of ids and DIDs affect the result
		g := &groups[i]
		g.ID = fmt.Sprintf("%020x", i)
		for m := range storageMembers {
			g.Members = append(g.Members, fmt.Sprintf("did:plc:%023d%02d", i, m))
		}
		if err := g.Create(ctx, n.api); err != nil {
			return nil, err
		}
	}
	before, err := tableSizes(ctx, db)
	if err != nil {
		return nil, err
	}
	start := time.Now()
	body := make([]byte, storageMessageBytes)
	for i := range messages {
		_, _ = rand.Read(body) // never fails
		g := groups[i%len(groups)]
		_, err := n.api.As(g.Members[i%len(g.Members)]).SendMessage(ctx, catbird.SendMessage{
			ConvoID: g.ID, Ciphertext: body, IdempotencyKey: fmt.Sprintf("message-%016d", i),
		})
		if err != nil {
			return nil, fmt.Errorf("send a message: %w", err)
		}
	}
	after, err := tableSizes(ctx, db)
	if err != nil {
		return nil, err
	}
	per := func(s map[string]int64, table string, n int) int64 { return s[table] / int64(n) }
	records := (after["catbird_requests"] - before["catbird_requests"]) / int64(messages)
	size := per(after, "messages", messages) + records
	return []result{{
		Name:    "bytes of a message of 1 KiB with its idempotency key",
		Catbird: fmt.Sprint(size),
		Baseline: fmt.Sprintf("a conversation %d, a member %d, its idempotency record %d",
			per(before, "conversations", len(groups)), per(before, "members", len(groups)*storageMembers), per(before, "catbird_requests", len(groups))),
		Valid: true, Missed: size > 1620, Target: "<= 1620",
		Notes: fmt.Sprintf("%d messages, %d conversations of %d, stored in %s", messages, len(groups), storageMembers, time.Since(start).Round(time.Second)),
	}}, nil
}

// tableSizes vacuums each table and returns its size in bytes, including indexes.
func tableSizes(ctx context.Context, db *pgx.Conn) (map[string]int64, error) {
	out := map[string]int64{}
	for _, table := range []string{"conversations", "members", "messages", "catbird_requests"} {
		if _, err := db.Exec(ctx, "VACUUM "+table); err != nil {
			return nil, fmt.Errorf("vacuum of %s: %w", table, err)
		}
		var n int64
		if err := db.QueryRow(ctx, "SELECT pg_total_relation_size($1::regclass)", table).Scan(&n); err != nil {
			return nil, fmt.Errorf("size of %s: %w", table, err)
		}
		out[table] = n
	}
	return out, nil
}
