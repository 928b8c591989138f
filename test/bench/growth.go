package main

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"time"
)

const (
	storedConvos = 10_000 // conversations that the stored messages belong to
	// storedBytes is the disk space of a stored message, with indexes and write-ahead log.
	storedBytes = 2048
)

// compareSizes compares the throughput of each load with that of the first. names has one label for
// each load.
func (s *suite) compareSizes(ctx context.Context, names []string, loads ...sendLoad) ([]result, error) {
	sides := make([]side, len(loads))
	for i, l := range loads {
		sides[i] = s.loadSide(l)
	}
	out, err := s.alternate(ctx, sides...)
	if err != nil {
		return nil, err
	}
	rows := make([]result, len(out))
	for i, got := range out {
		rows[i] = compare(names[i], .8, got, out[0])
	}
	return rows, nil
}

// growMembers compares conversations of 10, 100 and 1,000 members.
func (s *suite) growMembers(ctx context.Context) ([]result, error) {
	return s.compareSizes(ctx, []string{"100 conversations of 10 members", "of 100 members", "of 1,000 members"},
		sendLoad{conversations: 100, members: 10}, sendLoad{conversations: 100, members: 100}, sendLoad{conversations: 100, members: 1000})
}

// growConvos compares 1,000 active conversations with 100,000. Creating them takes minutes, so
// each side runs once, and long enough to include several updates of the unread counts.
func (s *suite) growConvos(ctx context.Context) ([]result, error) {
	var sides [2]samples
	for i, count := range []int{1000, 100_000} {
		got, err := s.runLoad(ctx, sendLoad{conversations: count, members: 10}, s.window(30*time.Second))
		if err != nil {
			return nil, err
		}
		sides[i] = samples{rates: []float64{got.rate}, p99: []float64{got.p99}, errors: got.errors, firstErr: got.firstErr}
	}
	return []result{compare("growth: 100,000 active conversations of 10 members / 1,000", .8, sides[1], sides[0])}, nil
}

// growMessages compares databases of 100,000 and 10,000,000 stored messages.
func (s *suite) growMessages(ctx context.Context) ([]result, error) {
	few, err := s.loadOnStoredMessages(ctx, 100_000)
	if err != nil {
		return nil, err
	}
	many, err := s.loadOnStoredMessages(ctx, 10_000_000)
	if err != nil {
		return nil, err
	}
	return s.compareSizes(ctx, []string{"100,000 stored messages, 1,000 active conversations of 10 members", "10,000,000 stored messages"}, few, many)
}

// loadOnStoredMessages returns a load on a database that already holds count messages from the last
// 30 days. The database is kept, so that later runs with the same TEST_DATABASE_URL can reuse it.
func (s *suite) loadOnStoredMessages(ctx context.Context, count int) (sendLoad, error) {
	name := fmt.Sprintf("catbird_bench_%d", count)
	count = reduced(count/storedConvos) * reduced(storedConvos)
	url, err := s.databaseURL(name)
	if err != nil {
		return sendLoad{}, err
	}
	l := sendLoad{database: url, conversations: 1000, members: 10}
	if execSQL(ctx, url, "SELECT") == nil {
		return l, nil
	}
	if err := checkFreeSpace(count * storedBytes); err != nil {
		return l, err
	}
	tempName := name + "_filling"
	if err := execSQL(ctx, s.postgres, "DROP DATABASE IF EXISTS "+tempName); err != nil {
		return l, err
	}
	tempURL, _, err := s.newDatabase(ctx, tempName)
	if err != nil {
		return l, err
	}
	if err := s.fillDatabase(ctx, tempURL, count); err != nil {
		return l, err
	}
	return l, execSQL(ctx, s.postgres, "ALTER DATABASE "+tempName+" RENAME TO "+name)
}

// fillDatabase stores conversations and messages in the database at url.
func (s *suite) fillDatabase(ctx context.Context, url string, count int) error {
	if _, err := commandOutput(ctx, "", []string{"DATABASE_URL=" + url}, s.path("catbird-server"), "migrate"); err != nil {
		return err
	}
	return storeMessages(ctx, url, count)
}

// storeMessages adds conversations with count messages to a migrated database.
func storeMessages(ctx context.Context, url string, count int) error {
	convos := reduced(storedConvos)
	if err := execSQL(ctx, url, storeConvosSQL, convos, count/convos); err != nil {
		return err
	}
	const chunk = 100_000
	for from := 0; from < count; from += chunk {
		if from%(10*chunk) == 0 {
			fmt.Fprintf(os.Stderr, "storing messages: %d of %d\n", from, count)
		}
		if err := execSQL(ctx, url, storeMessagesSQL, from, min(from+chunk, count)-1, count, convos); err != nil {
			return err
		}
	}
	return execSQL(ctx, url, "VACUUM (ANALYZE)")
}

// checkFreeSpace returns an error unless the temporary directory, where PostgreSQL stores its
// data, has room for size bytes plus a reserve.
func checkFreeSpace(size int) error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(os.TempDir(), &disk); err != nil {
		return fmt.Errorf("free space of %s: %w", os.TempDir(), err)
	}
	const reserve = 8 << 30
	if free := uint64(disk.Bavail) * uint64(disk.Bsize); free < uint64(size)+reserve {
		return fmt.Errorf("%s has %d GiB free, and %d are needed", os.TempDir(), free>>30, (uint64(size)+reserve)>>30)
	}
	return nil
}

// storeConvosSQL stores $1 conversations of ten members with $2 messages each.
const storeConvosSQL = `
WITH c AS (
	INSERT INTO conversations (id, creator_did, current_epoch, created_at, updated_at, catbird_seq, catbird_fence, catbird_folded_seq,
		catbird_last_activity, catbird_last_message_at, catbird_messages, catbird_legacy_rows)
	SELECT md5(n::text), 'did:plc:' || md5(n::text) || '1', 0, now() - interval '30 days', now(), $2::bigint, 0, $2, now(), now(), $2, false
	FROM generate_series(0, $1::int - 1) n RETURNING id)
INSERT INTO members (convo_id, member_did, joined_at, catbird_own, catbird_read)
SELECT c.id, 'did:plc:' || c.id || m, now() - interval '30 days', $2 / 10, $2 - $2 / 10 FROM c, generate_series(1, 10) m`

// storeMessagesSQL stores messages $1 to $2 of $3, of 1 KiB each, distributed over $4 conversations.
// The ids start with the day, like ids derived from idempotency keys, so that new messages are
// indexed next to the most recent ones.
const storeMessagesSQL = `
INSERT INTO messages (id, convo_id, sender_did, message_type, epoch, seq, ciphertext, created_at, expires_at, catbird_v)
SELECT overlay(lpad(to_hex((extract(epoch FROM date_trunc('day', m.at, 'UTC')) * 1000)::bigint), 12, '0') ||
		left(m.hash, 20) PLACING '8' FROM 13 FOR 1)::uuid::text,
	md5((m.n % $4::int)::text), 'did:plc:' || md5((m.n % $4)::text) || 1 + m.n % 10, 'app', 0, m.n / $4 + 1,
	decode(repeat(m.hash, 64), 'hex'), m.at, m.at + interval '30 days', 1
FROM (SELECT n, md5(n::text) AS hash, now() - interval '29 days 23 hours' * (1 - n::float8 / $3::int) AS at
	FROM generate_series($1::int, $2::int) n) m`
