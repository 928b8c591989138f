package sqlite

import (
	"context"
)

// moderate runs a statement about reports or bans, and returns the number of changed rows.
func (s *Store) moderate(ctx context.Context, operation, statement string, args ...any) (n int64, err error) {
	err = s.write(ctx, operation, func(c *conn) error {
		n, err = c.exec(statement, args...)
		return err
	})
	return n, err
}
