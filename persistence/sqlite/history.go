package sqlite

import (
	"context"
	"database/sql"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// deleteEndedHistoryRequests keeps an account's rows within the number of its devices.
	deleteEndedHistoryRequests = `DELETE FROM catbird_history_requests AS r WHERE account = @account AND (expires_at <= @now
		OR did = @did AND requester = @device AND id <> @id
		OR NOT EXISTS (SELECT 1 FROM catbird_devices d WHERE d.did = r.did AND d.id = r.requester))`

	insertHistoryRequest = `INSERT OR IGNORE INTO catbird_history_requests (account, did, requester, id, created_at, expires_at)
		SELECT @account, d.did, d.id, @id, @created, @expires FROM catbird_devices d WHERE d.did = @did AND d.id = @device
			AND NOT EXISTS (SELECT 1 FROM catbird_history_requests WHERE account = @account AND did = @did AND id = @id)`

	listHistoryRequests = `SELECT id, requester, created_at, expires_at, coalesce(responder, ''), responder_key, requester_key, archive
		FROM catbird_history_requests r WHERE account = @account AND did = @did AND expires_at > @now
			AND EXISTS (SELECT 1 FROM catbird_devices d WHERE d.did = r.did AND d.id = r.requester)
			AND EXISTS (SELECT 1 FROM catbird_devices d WHERE d.did = r.did AND d.id = coalesce(r.responder, r.requester))
		ORDER BY created_at, id`

	setResponderKey = `UPDATE catbird_history_requests SET responder = @device, responder_key = @key
		WHERE account = @account AND did = @did AND id = @id AND requester <> @device AND responder IS NULL
			AND EXISTS (SELECT 1 FROM catbird_devices d WHERE d.did = @did AND d.id = @device)`

	setRequesterKey = `UPDATE catbird_history_requests SET requester_key = @key
		WHERE account = @account AND did = @did AND id = @id AND requester = @device AND responder IS NOT NULL AND requester_key IS NULL`

	setHistoryArchive = `UPDATE catbird_history_requests SET archive = @archive
		WHERE account = @account AND did = @did AND id = @id AND responder = @device AND requester_key IS NOT NULL AND archive IS NULL`

	deleteHistoryRequest = `DELETE FROM catbird_history_requests WHERE account = @account AND did = @did AND id = @id`

	deleteExpiredHistoryRequests = `DELETE FROM catbird_history_requests WHERE (account, did, requester) IN (
		SELECT account, did, requester FROM catbird_history_requests WHERE expires_at <= @now ORDER BY expires_at LIMIT @limit)`
)

// historyArgs returns args with @account, @did and @now.
func historyArgs(did string, args ...any) []any {
	return append(args, sql.Named("account", conversation.Account(did)), sql.Named("did", did), sql.Named("now", micros(time.Now())))
}

// CreateHistoryRequest stores a device's request for history.
func (s *Store) CreateHistoryRequest(ctx context.Context, did string, r persistence.HistoryRequest) error {
	args := historyArgs(did, sql.Named("id", r.ID), sql.Named("device", r.Requester),
		sql.Named("created", micros(r.CreatedAt)), sql.Named("expires", micros(r.ExpiresAt)))
	return s.changeHistoryRequests(ctx, "create a history request", args, deleteEndedHistoryRequests, insertHistoryRequest)
}

// ListHistoryRequests returns the requests of did.
func (s *Store) ListHistoryRequests(ctx context.Context, did string) ([]persistence.HistoryRequest, error) {
	return queryAll(ctx, s, "list history requests", func(r *persistence.HistoryRequest) []any {
		return []any{&r.ID, &r.Requester, (*storedTime)(&r.CreatedAt), (*storedTime)(&r.ExpiresAt), &r.Responder, &r.ResponderKey, &r.RequesterKey, &r.Archive}
	}, listHistoryRequests, historyArgs(did)...)
}

// UpdateHistoryRequest takes the next step of a request.
func (s *Store) UpdateHistoryRequest(ctx context.Context, did string, u persistence.HistoryUpdate) error {
	statements := []string{setResponderKey, setRequesterKey}
	if len(u.Key) == 0 {
		statements = []string{setHistoryArchive}
	}
	args := historyArgs(did, sql.Named("id", u.ID), sql.Named("device", u.Device), sql.Named("key", u.Key), sql.Named("archive", u.Archive))
	return s.changeHistoryRequests(ctx, "update a history request", args, statements...)
}

// DeleteHistoryRequest deletes a request.
func (s *Store) DeleteHistoryRequest(ctx context.Context, did, id string) error {
	return s.changeHistoryRequests(ctx, "delete a history request", historyArgs(did, sql.Named("id", id)), deleteHistoryRequest)
}

// changeHistoryRequests runs statements in one transaction.
func (s *Store) changeHistoryRequests(ctx context.Context, operation string, args []any, statements ...string) error {
	return s.write(ctx, operation, func(c *conn) error {
		for _, statement := range statements {
			if _, err := c.exec(statement, args...); err != nil {
				return err
			}
		}
		return nil
	})
}
