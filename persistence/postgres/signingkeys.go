package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	saveSigningKeySQL = `
INSERT INTO catbird_signing_keys AS k (account, key, fetched_at) VALUES (@account, @key, now() - @age::interval)
ON CONFLICT (account) DO UPDATE SET key = excluded.key, fetched_at = excluded.fetched_at WHERE k.fetched_at < excluded.fetched_at`

	signingKeySQL = `SELECT key, now() - fetched_at FROM catbird_signing_keys WHERE account = @account`

	deleteSigningKeysSQL = `DELETE FROM catbird_signing_keys WHERE account = ANY(ARRAY(SELECT account FROM catbird_signing_keys
	WHERE fetched_at <= now() - make_interval(secs => @seconds) ORDER BY fetched_at LIMIT @limit))`
)

// SaveSigningKey stores an account's key.
func (s *Store) SaveSigningKey(ctx context.Context, account string, k persistence.SigningKey) error {
	return s.pipeline(ctx, s.main, "store a signing key", changes, func(b *pgx.Batch) {
		b.Queue(saveSigningKeySQL, pgx.NamedArgs{"account": account, "key": k.Key, "age": k.Age})
	})
}

// SigningKey returns an account's key.
func (s *Store) SigningKey(ctx context.Context, account string) (persistence.SigningKey, error) {
	found, err := selectAll[persistence.SigningKey](ctx, s, "read a signing key", reads, signingKeySQL, pgx.NamedArgs{"account": account})
	if err != nil || len(found) == 0 {
		return persistence.SigningKey{}, err
	}
	return found[0], nil
}
