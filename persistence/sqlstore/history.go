package sqlstore

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// deleteEndedHistoryRequests keeps an account's rows within the number of its devices.
	deleteEndedHistoryRequests = `
		DELETE FROM catbird_history_requests AS r WHERE account = @account AND (expires_at <= now()
			OR did = @did AND requester = @device AND id <> @id
			OR NOT EXISTS (SELECT 1 FROM catbird_devices d WHERE d.did = r.did AND d.id = r.requester))`

	insertHistoryRequest = `
		INSERT INTO catbird_history_requests (account, did, requester, id, created_at, expires_at)
		SELECT @account, d.did, d.id, @id, @created, @expires FROM catbird_devices d WHERE d.did = @did AND d.id = @device AND {registered}
			AND NOT EXISTS (SELECT 1 FROM catbird_history_requests WHERE account = @account AND did = @did AND id = @id)
		ON CONFLICT DO NOTHING`

	setResponderKey = `
		UPDATE catbird_history_requests SET responder = @device, responder_key = @key
		WHERE account = @account AND did = @did AND id = @id AND requester <> @device AND responder IS NULL
			AND EXISTS (SELECT 1 FROM catbird_devices d WHERE d.did = @did AND d.id = @device AND {registered})`

	setRequesterKey = `
		UPDATE catbird_history_requests SET requester_key = @key
		WHERE account = @account AND did = @did AND id = @id AND requester = @device AND responder IS NOT NULL AND requester_key IS NULL`

	setHistoryArchive = `
		UPDATE catbird_history_requests SET archive = @archive
		WHERE account = @account AND did = @did AND id = @id AND responder = @device AND requester_key IS NOT NULL AND archive IS NULL`
)

// CreateHistoryRequest stores a device's request for history.
func (s *Store) CreateHistoryRequest(ctx context.Context, did string, r persistence.HistoryRequest) error {
	args := Args{"id": r.ID, "device": r.Requester, "created": r.CreatedAt, "expires": r.ExpiresAt}
	return s.changeHistoryRequests(ctx, "create a history request", did, args, deleteEndedHistoryRequests, insertHistoryRequest)
}

// ListHistoryRequests returns the requests of did.
func (s *Store) ListHistoryRequests(ctx context.Context, did string) ([]persistence.HistoryRequest, error) {
	return s.lookUp[persistence.HistoryRequest](ctx, "list history requests", `
		SELECT id, requester, created_at, expires_at, coalesce(responder, ''), responder_key, requester_key, archive
		FROM catbird_history_requests r WHERE account = @account AND did = @did AND expires_at > now()
			AND EXISTS (SELECT 1 FROM catbird_devices d WHERE d.did = r.did AND d.id = r.requester)
			AND EXISTS (SELECT 1 FROM catbird_devices d WHERE d.did = r.did AND d.id = coalesce(r.responder, r.requester))
		ORDER BY created_at, id`,
		Args{"account": conversation.Account(did), "did": did})
}

// UpdateHistoryRequest takes the next step of a request.
func (s *Store) UpdateHistoryRequest(ctx context.Context, did string, u persistence.HistoryUpdate) error {
	statements := []string{setResponderKey, setRequesterKey}
	if len(u.Key) == 0 {
		statements = []string{setHistoryArchive}
	}
	args := Args{"id": u.ID, "device": u.Device, "key": u.Key, "archive": u.Archive}
	return s.changeHistoryRequests(ctx, "update a history request", did, args, statements...)
}

// DeleteHistoryRequest deletes a request.
func (s *Store) DeleteHistoryRequest(ctx context.Context, did, id string) error {
	return s.changeHistoryRequests(ctx, "delete a history request", did, Args{"id": id},
		`DELETE FROM catbird_history_requests WHERE account = @account AND did = @did AND id = @id`)
}

// changeHistoryRequests runs statements in one transaction, with args, @account and @did.
func (s *Store) changeHistoryRequests(ctx context.Context, operation, did string, args Args, statements ...string) error {
	account := conversation.Account(did)
	args["account"], args["did"] = account, did
	return s.db.Run(ctx, operation, Change, newBatch(args).lockDevices(account).exec(statements...))
}
