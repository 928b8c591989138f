package sqlstore

import (
	"context"
	"time"

	"catbird/persistence"
)

// RenewSession increments the counter of a session that has not ended.
func (s *Store) RenewSession(ctx context.Context, id string) error {
	renewed, err := s.count(ctx, "renew the session", Change|Urgent,
		`UPDATE catbird_sessions SET counter = counter + 1 WHERE id = @id AND NOT ended`, Args{"id": id})
	if err == nil && renewed == 0 {
		return persistence.ErrSessionExpired
	}
	return err
}

// LiveSessions returns all sessions that have not ended.
func (s *Store) LiveSessions(ctx context.Context) ([]persistence.Session, error) {
	return s.all[persistence.Session](ctx, "list the sessions", Read|Urgent, `
		SELECT id, node, address, ttl_ms * @millisecond, counter, EXISTS (SELECT 1 FROM catbird_wants WHERE session = id)
		FROM catbird_sessions WHERE ended = false ORDER BY id`,
		Args{"millisecond": time.Millisecond})
}

// EndStalledSession ends a session if its counter still equals seen.
func (s *Store) EndStalledSession(ctx context.Context, id string, seen int64) (bool, error) {
	ended, err := s.count(ctx, "end a stalled session", Idempotent|Urgent,
		`UPDATE catbird_sessions SET ended = true, ended_at = now() WHERE id = @id AND NOT ended AND counter = @seen`, Args{"id": id, "seen": seen})
	return ended > 0, err
}

// EndSession ends the caller's session, which voids all of its claims.
func (s *Store) EndSession(ctx context.Context, id string) error {
	return s.exec(ctx, "end the session", Change|Urgent,
		`UPDATE catbird_sessions SET ended = true, ended_at = now(), report = NULL WHERE id = @id AND NOT ended`, Args{"id": id})
}

// RequestRelease asks the session that owns a conversation to release it.
func (s *Store) RequestRelease(ctx context.Context, ownerSession, convo string) error {
	return s.exec(ctx, "request a release", Change|Urgent,
		`INSERT INTO catbird_wants (session, convo_id, created_at) VALUES (@session, @convo, now()) ON CONFLICT DO NOTHING`,
		Args{"session": ownerSession, "convo": convo})
}

// ReleaseRequests returns and deletes the release requests addressed to a session. If the reply is
// lost, so are the requests; the nodes that need the conversations send them again.
func (s *Store) ReleaseRequests(ctx context.Context, session string) ([]string, error) {
	return s.all[string](ctx, "read release requests", Idempotent|Urgent,
		`DELETE FROM catbird_wants WHERE session = @session RETURNING convo_id`, Args{"session": session})
}

// SaveNodeReport replaces the report of a session that has not ended.
func (s *Store) SaveNodeReport(ctx context.Context, session, report string) error {
	return s.exec(ctx, "save the node's report", Change,
		`UPDATE catbird_sessions SET report = @report WHERE id = @id AND NOT ended`, Args{"id": session, "report": report})
}

// NodeRecords returns the latest sessions of each node that has an address, the oldest first.
func (s *Store) NodeRecords(ctx context.Context) ([]persistence.NodeRecord, error) {
	return s.all[persistence.NodeRecord](ctx, "list the nodes", Read, `
		SELECT id, node, address, ttl_ms * @millisecond, counter, false, ended, now() - coalesce(ended_at, now()), coalesce(report, '')
		FROM (SELECT *, row_number() OVER (PARTITION BY node ORDER BY started_at DESC, id DESC) AS position FROM catbird_sessions) numbered
		WHERE address <> '' AND (position = 1 OR position <= 11 AND (NOT ended OR ended_at > now() - @hour))
		ORDER BY started_at, id`,
		Args{"millisecond": time.Millisecond, "hour": time.Hour})
}

// ForgetNode deletes the reports of a node's ended sessions.
func (s *Store) ForgetNode(ctx context.Context, node string) error {
	return s.exec(ctx, "forget a node", Change, `UPDATE catbird_sessions SET report = NULL WHERE node = @node AND ended`, Args{"node": node})
}
