package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const locateSQL = `
SELECT extract(epoch FROM pg_postmaster_start_time())::text || ' ' || oid::text, coalesce(current_schema(), '')::text,
	coalesce(to_regclass('catbird_file_stores')::oid::text, '')
FROM pg_database WHERE datname = current_database()`

// Locate returns the current run of the server, and the hosts and the database in the URL. The address also has
// the OID of a table, which a standby and pg_upgrade keep, and a restored dump does not.
func (s *Store) Locate(ctx context.Context) (persistence.Location, error) {
	rows, err := selectAll[struct{ Run, Schema, Table string }](ctx, s, "locate the database", reads, locateSQL)
	if err != nil {
		return persistence.Location{}, err
	}
	c := s.base.ConnConfig
	hosts := []string{fmt.Sprint(c.Host, ":", c.Port)}
	for _, f := range c.Fallbacks {
		hosts = append(hosts, fmt.Sprint(f.Host, ":", f.Port))
	}
	slices.Sort(hosts)
	address := strings.Join(slices.Compact(hosts), ",") + "/" + c.Database
	return persistence.Location{Instance: rows[0].Run + " " + rows[0].Schema, Address: address + " " + rows[0].Schema + " " + rows[0].Table}, nil
}

const fileClaimsSQL = `SELECT term, counter, files, strays FROM catbird_file_stores WHERE store = @store`

// FileClaims returns the claims on a store.
func (s *Store) FileClaims(ctx context.Context, store string) ([]persistence.FileClaim, error) {
	return selectAll[persistence.FileClaim](ctx, s, "read the claims on files", reads, fileClaimsSQL, pgx.NamedArgs{"store": store})
}

const saveFileClaimSQL = `
INSERT INTO catbird_file_stores AS f (store, term, counter) VALUES (@store, @term, @counter)
ON CONFLICT (store, term) DO UPDATE SET counter = greatest(f.counter, excluded.counter)`

// SaveFileClaim creates a claim, or raises its counter.
func (s *Store) SaveFileClaim(ctx context.Context, store, term string, counter int64) error {
	return s.changeUploads(ctx, "save a claim on files", saveFileClaimSQL, pgx.NamedArgs{"store": store, "term": term, "counter": counter})
}

const saveSweepSQL = `UPDATE catbird_file_stores SET files = @files, strays = @strays WHERE store = @store AND term = @term`

// SaveSweep records the result of a sweep.
func (s *Store) SaveSweep(ctx context.Context, store, term string, files, strays int64) error {
	return s.changeUploads(ctx, "save a sweep", saveSweepSQL, pgx.NamedArgs{"store": store, "term": term, "files": files, "strays": strays})
}

// holdStrayFilesSQL returns only ids that were on the list before.
const holdStrayFilesSQL = `
WITH gone AS (DELETE FROM catbird_stray_files WHERE term = @term AND id <> ALL(@ids::text[])),
	found AS (INSERT INTO catbird_stray_files (term, id, found_at) SELECT @term, i, now() FROM unnest(@ids::text[]) i ON CONFLICT DO NOTHING)
SELECT id FROM catbird_stray_files WHERE term = @term AND id = ANY(@ids::text[]) AND found_at <= now() - @hold::interval`

// HoldStrayFiles replaces the list of files without a record, and returns those that are due.
func (s *Store) HoldStrayFiles(ctx context.Context, term string, ids []string, hold time.Duration) (due []string, err error) {
	rows, err := selectAll[struct{ ID string }](ctx, s, "hold stray files", reads, holdStrayFilesSQL,
		pgx.NamedArgs{"term": term, "ids": append([]string{}, ids...), "hold": hold}) // nil would be NULL
	for _, r := range rows {
		due = append(due, r.ID)
	}
	return due, err
}

const holdUploadsSQL = `
WITH gone AS (DELETE FROM catbird_uploads WHERE id = ANY(@ids::text[]) AND deleted RETURNING id, created_at, writable_until)
INSERT INTO catbird_uploads (account, id, convo_id, size, sha256, deleted, created_at, writable_until, expires_at)
SELECT @held, id, '', 0, '', true, created_at, writable_until, now() + @hold::interval FROM gone`

// HoldUploads postpones the deletion of expired uploads.
func (s *Store) HoldUploads(ctx context.Context, ids []string, hold time.Duration) error {
	return s.changeUploads(ctx, "hold uploads", holdUploadsSQL, pgx.NamedArgs{"ids": ids, "hold": hold, "held": persistence.HeldAccount})
}

const holdUnattachedUploadsSQL = `
UPDATE catbird_uploads SET expires_at = now() + @hold::interval
WHERE (NOT attached AND NOT deleted OR account = @held) AND expires_at < now() + @hold::interval`

// HoldUnattachedUploads postpones the expiry of uploads that no message has.
func (s *Store) HoldUnattachedUploads(ctx context.Context, hold time.Duration) error {
	return s.changeUploads(ctx, "hold unattached uploads", holdUnattachedUploadsSQL, pgx.NamedArgs{"hold": hold, "held": persistence.HeldAccount})
}
