package sqlstore

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// SavePushMark stores a mark in the row of its session.
func (s *Store) SavePushMark(ctx context.Context, m persistence.PushMark, ttl time.Duration) error {
	return s.exec(ctx, "save the push mark", Change, `UPDATE catbird_sessions SET push_since = @since, push_expires_at = now() + @ttl WHERE id = @session`,
		Args{"session": m.Session, "since": m.Since, "ttl": ttl})
}

// DeletePushMark deletes the mark of a session.
func (s *Store) DeletePushMark(ctx context.Context, session string) error {
	return s.exec(ctx, "delete a push mark", Change,
		`UPDATE catbird_sessions SET push_since = NULL, push_expires_at = NULL WHERE id = @session`, Args{"session": session})
}

// TakePushMarks returns and extends the expired marks of ended sessions. It skips those that another node is taking.
func (s *Store) TakePushMarks(ctx context.Context, ttl time.Duration) ([]persistence.PushMark, error) {
	return s.all[persistence.PushMark](ctx, "take push marks", Change, `
		UPDATE catbird_sessions SET push_expires_at = now() + @ttl
		WHERE id = ANY(ARRAY(SELECT id FROM catbird_sessions WHERE ended = true AND push_expires_at <= now() FOR UPDATE SKIP LOCKED))
		RETURNING id, push_since`,
		Args{"ttl": ttl})
}

// EnsurePushKey returns the server's public key.
func (s *Store) EnsurePushKey(ctx context.Context, fresh persistence.PushKey) (public []byte, err error) {
	err = s.db.Run(ctx, "read the push key", Change, newBatch(Args{"public": fresh.Public, "private": fresh.Private}).
		exec(`INSERT INTO catbird_push_key (id, public_key, private_key) VALUES (1, @public, @private) ON CONFLICT DO NOTHING`).
		one(&public, `SELECT public_key FROM catbird_push_key`))
	return zeroIfFailed(public, err)
}

const devicesSubscription = `FROM catbird_push_subscriptions WHERE account = @account AND did = @did AND device = @device`

// DeletePushSubscription deletes the subscription of a device.
func (s *Store) DeletePushSubscription(ctx context.Context, did, device string) error {
	return s.exec(ctx, "delete a push subscription", Change, `DELETE `+devicesSubscription,
		Args{"account": conversation.Account(did), "did": did, "device": device})
}

// EndPushSubscription deletes a subscription that its push service has ended. Like RemoveDevice, it locks the device first.
func (s *Store) EndPushSubscription(ctx context.Context, did, device, endpoint string) error {
	const ended = devicesSubscription + ` AND endpoint = @endpoint`
	args := Args{"account": conversation.Account(did), "did": did, "device": device, "endpoint": endpoint, "hash": persistence.EndpointHash(endpoint)}
	return s.db.Run(ctx, "end a push subscription", Change, newBatch(args).
		exec(`UPDATE catbird_devices SET ended_push = @hash WHERE did = @did AND id = @device AND EXISTS (SELECT 1 `+ended+`)`, `DELETE `+ended))
}
