package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// Statements on sessions use a separate connection.

// StartSession stores a new session with counter 0.
func (s *Store) StartSession(ctx context.Context, ses persistence.Session) error {
	return s.pipeline(ctx, s.session, "start a session", changes, func(b *pgx.Batch) {
		b.Queue(`INSERT INTO catbird_sessions (id, node, address, ttl_ms, application_name) VALUES ($1, $2, $3, $4, $5)`,
			ses.ID, ses.Node, ses.Address, ses.TTL.Milliseconds(), s.applicationName())
	})
}

// EndStalledSession ends a session if its counter still equals seen. It then terminates the
// connections of its process, which may be suspended and hold row locks.
func (s *Store) EndStalledSession(ctx context.Context, id string, seen int64) (ended bool, err error) {
	if ended, err = s.Store.EndStalledSession(ctx, id, seen); err != nil || !ended {
		return false, err
	}
	s.terminateEnded(ctx, s.session)
	return true, nil
}
