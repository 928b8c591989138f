package postgres

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/jackc/pgx/v5"
)

const tenureSQL = `SELECT version FROM catbird_versions WHERE name = @name`

// createTenureSQL never stores 0, which release 0.7 takes for a missing row.
const createTenureSQL = `
INSERT INTO catbird_versions VALUES (@name, uuid_hash_extended(gen_random_uuid(), 0) | 1) ON CONFLICT DO NOTHING`

// Tenure returns a name for this database at an [Address]. It has a random number that the first call stores, so only
// the copies that are made after that call get the same name there.
func (s *Store) Tenure(ctx context.Context, address string) (string, error) {
	name := fmt.Sprintf("address %.12x", sha256.Sum256([]byte(address)))
	args := pgx.NamedArgs{"name": name}
	found, err := selectAll[struct{ Number int64 }](ctx, s, "read the tenure", reads, tenureSQL, args)
	if err == nil && len(found) == 0 {
		err = s.pipeline(ctx, s.main, "begin a tenure", reads, func(b *pgx.Batch) {
			b.Queue(createTenureSQL, args)
			b.Queue(tenureSQL, args).Query(collectInto(&found))
		})
	}
	if err != nil {
		return "", err
	}
	return fmt.Sprint(address, " ", found[0].Number), nil
}
