package sqlite

import (
	"context"
	"time"

	"catbird/persistence"
)

// StartSession stores a new session with counter 0.
func (s *Store) StartSession(ctx context.Context, session persistence.Session) error {
	return s.writeUrgent(ctx, "start session", func(c *conn) error {
		_, err := c.exec(`INSERT INTO catbird_sessions (id, node, address, ttl_ms, started_at) VALUES (?1, ?2, ?3, ?4, ?5)`,
			session.ID, session.Node, session.Address, session.TTL.Milliseconds(), micros(time.Now()))
		return err
	})
}
