package sqlstore

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// SaveDeviceKey stores the key of a registered device. It waits for a revocation that is being recorded.
func (s *Store) SaveDeviceKey(ctx context.Context, did, device string, key []byte, issued int64) (bool, error) {
	account := conversation.Account(did)
	var saved int64
	b := newBatch(Args{"account": account, "did": did, "device": device, "key": key, "issued": issued}).lockDevices(account).count(&saved, `
		UPDATE catbird_devices SET signature_key = @key WHERE did = @did AND id = @device AND id <> ''
			AND NOT EXISTS (SELECT 1 FROM catbird_revocations WHERE account = @account AND revoked_until >= @issued)`)
	err := s.db.Run(ctx, "store a device's key", Change, b)
	return zeroIfFailed(saved > 0, err)
}

// DeviceKey returns the key of a device.
func (s *Store) DeviceKey(ctx context.Context, did, device string) (persistence.DeviceKey, error) {
	return s.one[persistence.DeviceKey](ctx, "find a device's key", Read, `
		SELECT (SELECT signature_key FROM catbird_devices WHERE did = @did AND id = @device),
			EXISTS (SELECT 1 FROM catbird_removed_devices WHERE account = @account AND did = @did AND id = @device)
				AND NOT EXISTS (SELECT 1 FROM catbird_devices WHERE did = @did AND id = @device),
			(SELECT decided_at FROM catbird_decisions WHERE account = @account AND subject = 'erasure' AND action = 'erase')`,
		Args{"account": conversation.Account(did), "did": did, "device": device})
}

// DeleteDeviceKeys deletes the keys of an account's devices.
func (s *Store) DeleteDeviceKeys(ctx context.Context, account string) error {
	return s.db.Run(ctx, "delete the keys of devices", Change, newBatch(Args{"account": account}).lockDevices(account).
		exec(`UPDATE catbird_devices SET signature_key = NULL WHERE account = @account AND signature_key IS NOT NULL`))
}

// SaveSigningKey stores an account's key.
func (s *Store) SaveSigningKey(ctx context.Context, account string, k persistence.SigningKey) error {
	return s.exec(ctx, "store a signing key", Change, `
		INSERT INTO catbird_signing_keys AS k (account, key, fetched_at) VALUES (@account, @key, now() - @age)
		ON CONFLICT (account) DO UPDATE SET key = excluded.key, fetched_at = excluded.fetched_at WHERE k.fetched_at < excluded.fetched_at`,
		Args{"account": account, "key": k.Key, "age": k.Age})
}

// SigningKey returns an account's key.
func (s *Store) SigningKey(ctx context.Context, account string) (persistence.SigningKey, error) {
	return s.one[persistence.SigningKey](ctx, "read a signing key", Read,
		`SELECT key, now() - fetched_at FROM catbird_signing_keys WHERE account = @account`, Args{"account": account})
}
