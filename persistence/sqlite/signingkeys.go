package sqlite

import (
	"context"
	"database/sql"
	"time"

	"catbird/persistence"
)

const (
	saveSigningKey = `INSERT INTO catbird_signing_keys (account, key, fetched_at) VALUES (@account, @key, @now - @age)
		ON CONFLICT (account) DO UPDATE SET key = excluded.key, fetched_at = excluded.fetched_at WHERE fetched_at < excluded.fetched_at`

	selectSigningKey = `SELECT key, @now - fetched_at FROM catbird_signing_keys WHERE account = @account`

	deleteSigningKeys = `DELETE FROM catbird_signing_keys WHERE account IN (
		SELECT account FROM catbird_signing_keys WHERE fetched_at <= ?1 ORDER BY fetched_at LIMIT ?2)`
)

// SaveSigningKey stores an account's key.
func (s *Store) SaveSigningKey(ctx context.Context, account string, k persistence.SigningKey) error {
	return s.write(ctx, "store a signing key", func(c *conn) error {
		_, err := c.exec(saveSigningKey, sql.Named("account", account), sql.Named("key", k.Key), sql.Named("age", k.Age.Microseconds()), namedNow())
		return err
	})
}

// SigningKey returns an account's key.
func (s *Store) SigningKey(ctx context.Context, account string) (k persistence.SigningKey, err error) {
	var age int64
	err = s.query(ctx, "read a signing key", func(c *conn) error {
		_, err := c.row(selectSigningKey, sql.Named("account", account), namedNow()).found(&k.Key, &age)
		return err
	})
	k.Age = time.Duration(age) * time.Microsecond
	return k, err
}
