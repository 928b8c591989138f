package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	saveDeviceKeySQL = `
UPDATE catbird_devices SET signature_key = @key WHERE did = @did AND id = @device AND id <> ''
	AND NOT EXISTS (SELECT FROM catbird_revocations WHERE account = @account AND revoked_until >= @issued)`

	deviceKeySQL = `
SELECT (SELECT signature_key FROM catbird_devices WHERE did = @did AND id = @device),
	EXISTS (SELECT FROM catbird_removed_devices WHERE account = @account AND did = @did AND id = @device)
		AND NOT EXISTS (SELECT FROM catbird_devices WHERE did = @did AND id = @device),
	(SELECT decided_at FROM catbird_decisions WHERE account = @account AND subject = 'erasure' AND action = 'erase')`

	deleteDeviceKeysSQL = `UPDATE catbird_devices SET signature_key = NULL WHERE account = $1 AND signature_key IS NOT NULL`
)

// SaveDeviceKey stores the key of a registered device. It waits for a revocation that is being recorded.
func (s *Store) SaveDeviceKey(ctx context.Context, did, device string, key []byte, issued int64) (saved bool, err error) {
	account := conversation.Account(did)
	err = s.pipeline(ctx, s.main, "store a device's key", changes, func(b *pgx.Batch) {
		b.Queue(lockAccountSQL, account)
		b.Queue(saveDeviceKeySQL, pgx.NamedArgs{"account": account, "did": did, "device": device, "key": key, "issued": issued}).
			Exec(func(tag pgconn.CommandTag) error {
				saved = tag.RowsAffected() > 0
				return nil
			})
	})
	return saved, err
}

// DeviceKey returns the key of a device.
func (s *Store) DeviceKey(ctx context.Context, did, device string) (k persistence.DeviceKey, err error) {
	args := pgx.NamedArgs{"account": conversation.Account(did), "did": did, "device": device}
	err = s.queryRow(ctx, s.main, "find a device's key", reads, deviceKeySQL, []any{args}, func(r pgx.Row) error {
		return r.Scan(&k.Key, &k.Removed, &k.ErasedAt)
	})
	return k, err
}

// DeleteDeviceKeys deletes the keys of an account's devices.
func (s *Store) DeleteDeviceKeys(ctx context.Context, account string) error {
	return s.pipeline(ctx, s.main, "delete the keys of devices", changes, func(b *pgx.Batch) {
		b.Queue(lockAccountSQL, account)
		b.Queue(deleteDeviceKeysSQL, account)
	})
}
