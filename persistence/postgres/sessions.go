package postgres

import (
	"context"
	"errors"
	"time"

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

// RenewSession increments the counter of a session that has not ended.
func (s *Store) RenewSession(ctx context.Context, id string) error {
	return s.queryRow(ctx, s.session, "renew the session", changes,
		`UPDATE catbird_sessions SET counter = counter + 1 WHERE id = $1 AND NOT ended RETURNING counter`,
		[]any{id}, func(row pgx.Row) error {
			var counter int64
			return expiredIfNoRows(row.Scan(&counter))
		})
}

func expiredIfNoRows(err error) error {
	if errors.Is(err, pgx.ErrNoRows) {
		return persistence.ErrSessionExpired
	}
	return err
}

// LiveSessions returns all sessions that have not ended.
func (s *Store) LiveSessions(ctx context.Context) ([]persistence.Session, error) {
	var out []persistence.Session
	err := s.queryRows(ctx, s.session, "list the sessions",
		`SELECT id, node, address, ttl_ms, counter, EXISTS (SELECT FROM catbird_wants WHERE session = id)
		FROM catbird_sessions WHERE NOT ended ORDER BY id`, nil,
		func() { out = nil }, func(rows pgx.Rows) error {
			var ses persistence.Session
			var ttl int64
			if err := rows.Scan(&ses.ID, &ses.Node, &ses.Address, &ttl, &ses.Counter, &ses.ReleaseRequested); err != nil {
				return err
			}
			ses.TTL = time.Duration(ttl) * time.Millisecond
			out = append(out, ses)
			return nil
		})
	return out, err
}

const (
	endStalledSessionSQL = `UPDATE catbird_sessions SET ended = true, ended_at = now() WHERE id = $1 AND NOT ended AND counter = $2 RETURNING id`
	endSessionSQL        = `UPDATE catbird_sessions SET ended = true, ended_at = now(), report = NULL WHERE id = $1 AND NOT ended`
)

// EndStalledSession ends a session if its counter still equals seen. It then terminates the
// connections of its process, which may be suspended and hold row locks.
func (s *Store) EndStalledSession(ctx context.Context, id string, seen int64) (ended bool, err error) {
	err = s.queryRows(ctx, s.session, "end a stalled session", endStalledSessionSQL, []any{id, seen},
		func() { ended = false }, func(rows pgx.Rows) error {
			ended = true
			return nil
		})
	if err != nil || !ended {
		return false, err
	}
	s.terminateEnded(ctx, s.session)
	return true, nil
}

// EndSession ends the caller's session, which voids all of its claims.
func (s *Store) EndSession(ctx context.Context, id string) error {
	return s.pipeline(ctx, s.session, "end the session", changes, func(b *pgx.Batch) { b.Queue(endSessionSQL, id) })
}

// RequestRelease asks the session that owns a conversation to release it.
func (s *Store) RequestRelease(ctx context.Context, ownerSession, convo string) error {
	return s.pipeline(ctx, s.session, "request a release", changes, func(b *pgx.Batch) {
		b.Queue(`INSERT INTO catbird_wants (session, convo_id) VALUES ($1, $2) ON CONFLICT DO NOTHING`, ownerSession, convo)
	})
}

// ReleaseRequests returns and deletes the release requests addressed to a session. If the reply is
// lost, so are the requests; the nodes that need the conversations send them again.
func (s *Store) ReleaseRequests(ctx context.Context, session string) ([]string, error) {
	var out []string
	err := s.queryRows(ctx, s.session, "read release requests",
		`DELETE FROM catbird_wants WHERE session = $1 RETURNING convo_id`, []any{session},
		func() { out = nil }, func(rows pgx.Rows) error {
			var id string
			err := rows.Scan(&id)
			out = append(out, id)
			return err
		})
	return out, err
}
