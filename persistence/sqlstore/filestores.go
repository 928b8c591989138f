package sqlstore

import (
	"context"
	"time"

	"catbird/persistence"
)

// FileClaims returns the claims on a store.
func (s *Store) FileClaims(ctx context.Context, store string) ([]persistence.FileClaim, error) {
	return s.all[persistence.FileClaim](ctx, "read the claims on files", Read,
		`SELECT term, counter, files, strays FROM catbird_file_stores WHERE store = @store`, Args{"store": store})
}

// SaveFileClaim creates a claim, or raises its counter.
func (s *Store) SaveFileClaim(ctx context.Context, store, term string, counter int64) error {
	return s.exec(ctx, "save a claim on files", Idempotent, `
		INSERT INTO catbird_file_stores AS f (store, term, counter) VALUES (@store, @term, @counter)
		ON CONFLICT (store, term) DO UPDATE SET counter = greatest(f.counter, excluded.counter)`,
		Args{"store": store, "term": term, "counter": counter})
}

// SaveSweep records the result of a sweep.
func (s *Store) SaveSweep(ctx context.Context, store, term string, files, strays int64) error {
	return s.exec(ctx, "save a sweep", Idempotent, `UPDATE catbird_file_stores SET files = @files, strays = @strays WHERE store = @store AND term = @term`,
		Args{"store": store, "term": term, "files": files, "strays": strays})
}

// HoldStrayFiles replaces the list of files without a record, and returns those that are due.
func (s *Store) HoldStrayFiles(ctx context.Context, term string, ids []string, hold time.Duration) (due []string, err error) {
	b := newBatch(Args{"term": term, "ids": ids, "hold": hold}).
		exec(`DELETE FROM catbird_stray_files WHERE term = @term AND NOT (id = ANY(@ids))`).
		all(&due, `SELECT id FROM catbird_stray_files WHERE term = @term AND id = ANY(@ids) AND found_at <= now() - @hold`).
		exec(`INSERT INTO catbird_stray_files (term, id, found_at) SELECT @term, u.id, now() FROM unnest(@ids) u (id) WHERE true ON CONFLICT DO NOTHING`)
	err = s.db.Run(ctx, "hold stray files", Idempotent, b)
	return zeroIfFailed(due, err)
}

// HoldUploads postpones the deletion of expired uploads. It replaces their records, which deletes the rows that refer to them.
func (s *Store) HoldUploads(ctx context.Context, ids []string, hold time.Duration) error {
	var uploads []struct {
		ID                       string
		CreatedAt, WritableUntil time.Time
	}
	remove := newBatch(Args{"ids": ids}).all(&uploads, `DELETE FROM catbird_uploads WHERE id = ANY(@ids) AND deleted RETURNING id, created_at, writable_until`)
	return s.db.Transact(ctx, "hold uploads", Idempotent, remove, func() (*Batch, error) {
		b := newBatch(nil)
		for _, u := range uploads {
			b.execWith(Args{"held": persistence.HeldAccount, "id": u.ID, "hash": []byte{}, "created": u.CreatedAt, "writable": u.WritableUntil, "hold": hold}, `
				INSERT INTO catbird_uploads (account, id, convo_id, size, sha256, deleted, created_at, writable_until, expires_at)
				VALUES (@held, @id, '', 0, @hash, true, @created, @writable, now() + @hold)`)
		}
		return b, nil
	})
}

// HoldUnattachedUploads postpones the expiry of uploads that no message has.
func (s *Store) HoldUnattachedUploads(ctx context.Context, hold time.Duration) error {
	return s.db.Run(ctx, "hold unattached uploads", Idempotent, newBatch(Args{"hold": hold, "held": persistence.HeldAccount}).exec(
		`UPDATE catbird_uploads /* INDEXED BY catbird_uploads_unattached */ SET expires_at = now() + @hold
		WHERE NOT attached AND NOT deleted AND expires_at < now() + @hold`,
		`UPDATE catbird_uploads SET expires_at = now() + @hold WHERE account = @held AND (expires_at < now() + @hold) IS TRUE`))
}
