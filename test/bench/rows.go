package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	catbird "catbird/clients/go"
	"catbird/test/servers"
)

// The stored data of P12.
const (
	sizedGroups   = 1200
	sizedMembers  = 10
	sizedMessages = 10_000
	sizedBytes    = 1024
)

// bytesOfRows measures P12: the size of messages, idempotency records and conversations in
// PostgreSQL, with indexes, after a VACUUM.
func bytesOfRows(ctx context.Context) (row Row, err error) {
	server, err := servers.StartPostgres()
	if err != nil {
		return Row{}, fmt.Errorf("starting PostgreSQL: %w", err)
	}
	defer server.Close()
	n, err := startNode(ctx, server.URL())
	if err != nil {
		return Row{}, err
	}
	defer n.stop(ctx)
	db, err := pgx.Connect(ctx, server.URL())
	if err != nil {
		return Row{}, fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	defer db.Close(ctx)
	groups, err := createGroups(ctx, n.api, "size", sizedGroups, sizedMembers)
	if err != nil {
		return Row{}, err
	}
	before, err := sizes(ctx, db)
	if err != nil {
		return Row{}, err
	}
	start := time.Now()
	body := make([]byte, sizedBytes)
	for i := range sizedMessages {
		_, _ = rand.Read(body) // never fails
		g := &groups[i%len(groups)]
		_, err := n.api.As(g.members[i%len(g.members)]).SendMessage(ctx, catbird.SendMessage{
			ConvoID: g.id, Ciphertext: body, IdempotencyKey: fmt.Sprintf("message-%016d", i),
		})
		if err != nil {
			return Row{}, fmt.Errorf("send a message: %w", err)
		}
	}
	after, err := sizes(ctx, db)
	if err != nil {
		return Row{}, err
	}
	per := func(s map[string]int64, table string, n int) int64 { return s[table] / int64(n) }
	records := (after["catbird_requests"] - before["catbird_requests"]) / sizedMessages
	size := per(after, "messages", sizedMessages) + records
	return Row{
		Name: "P12 bytes of a message of 1 KiB with its idempotency key",
		Ours: fmt.Sprint(size),
		Other: fmt.Sprintf("a conversation %d, a member %d, its idempotency record %d",
			per(before, "conversations", sizedGroups), per(before, "members", sizedGroups*sizedMembers), per(before, "catbird_requests", sizedGroups)),
		Reached: size <= 1620, Bar: "<= 1620",
		Comments: fmt.Sprintf("%d messages, %d conversations of %d, stored in %s", sizedMessages, sizedGroups, sizedMembers, time.Since(start).Round(time.Second)),
	}, nil
}

// sizes returns the bytes of each table with its indexes, without dead rows.
func sizes(ctx context.Context, db *pgx.Conn) (map[string]int64, error) {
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
