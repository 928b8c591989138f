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

// RenewSession increments the counter of a session that has not ended. It takes
// precedence over other writes.
func (s *Store) RenewSession(ctx context.Context, id string) error {
	return s.writeUrgent(ctx, "renew session", func(c *conn) error {
		n, err := c.exec(`UPDATE catbird_sessions SET counter = counter + 1 WHERE id = ?1 AND ended = 0`, id)
		if err == nil && n == 0 {
			err = persistence.ErrSessionExpired
		}
		return err
	})
}

// LiveSessions returns all sessions that have not ended.
func (s *Store) LiveSessions(ctx context.Context) ([]persistence.Session, error) {
	return queryAll(ctx, s, "list sessions", func(n *persistence.Session) []any {
		return []any{&n.ID, &n.Node, &n.Address, &n.TTL, &n.Counter, &n.ReleaseRequested}
	}, `SELECT id, node, address, ttl_ms * 1000000, counter, EXISTS (SELECT 1 FROM catbird_wants WHERE session = id)
		FROM catbird_sessions WHERE ended = 0 ORDER BY id`)
}

// EndStalledSession ends a session if its counter still equals seen.
func (s *Store) EndStalledSession(ctx context.Context, id string, seen int64) (ended bool, err error) {
	err = s.writeUrgent(ctx, "end stalled session", func(c *conn) error {
		n, err := c.exec(`UPDATE catbird_sessions SET ended = 1, ended_at = ?3 WHERE id = ?1 AND counter = ?2 AND ended = 0`,
			id, seen, micros(time.Now()))
		ended = n > 0
		return err
	})
	return ended && err == nil, err
}

// EndSession ends the caller's session, which voids all of its claims.
func (s *Store) EndSession(ctx context.Context, id string) error {
	return s.writeUrgent(ctx, "end session", func(c *conn) error {
		_, err := c.exec(`UPDATE catbird_sessions SET ended = 1, ended_at = ?2, report = NULL WHERE id = ?1 AND ended = 0`, id, micros(time.Now()))
		return err
	})
}

// RequestRelease asks the session that owns a conversation to release it.
func (s *Store) RequestRelease(ctx context.Context, ownerSession, convo string) error {
	return s.write(ctx, "request a release", func(c *conn) error {
		_, err := c.exec(`INSERT INTO catbird_wants (session, convo_id, created_at) VALUES (?1, ?2, ?3) ON CONFLICT DO NOTHING`,
			ownerSession, convo, micros(time.Now()))
		return err
	})
}

// ReleaseRequests returns and deletes the release requests addressed to a session.
func (s *Store) ReleaseRequests(ctx context.Context, session string) ([]string, error) {
	var out []string
	err := s.write(ctx, "read release requests", func(c *conn) (err error) {
		out, err = selectAll(c, oneField[string], `DELETE FROM catbird_wants WHERE session = ?1 RETURNING convo_id`, session)
		return err
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}
