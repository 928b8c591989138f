package sqlite

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// SaveDeviceKey stores the key of a registered device.
func (s *Store) SaveDeviceKey(ctx context.Context, did, device string, key []byte, issued int64) (saved bool, err error) {
	err = s.write(ctx, "store device key", func(c *conn) error {
		n, err := c.exec(`UPDATE catbird_devices SET signature_key = ?4 WHERE did = ?2 AND id = ?3 AND id <> ''
			AND NOT EXISTS (SELECT 1 FROM catbird_revocations WHERE account = ?1 AND revoked_until >= ?5)`,
			conversation.Account(did), did, device, key, issued)
		saved = n > 0
		return err
	})
	return saved, err
}

// DeviceKey returns the key of a device.
func (s *Store) DeviceKey(ctx context.Context, did, device string) (k persistence.DeviceKey, err error) {
	err = s.query(ctx, "find device key", func(c *conn) error {
		return c.row(`SELECT (SELECT signature_key FROM catbird_devices WHERE did = ?2 AND id = ?3),
			EXISTS (SELECT 1 FROM catbird_removed_devices WHERE account = ?1 AND did = ?2 AND id = ?3)
				AND NOT EXISTS (SELECT 1 FROM catbird_devices WHERE did = ?2 AND id = ?3),
			(SELECT decided_at FROM catbird_decisions WHERE account = ?1 AND subject = 'erasure' AND action = 'erase')`,
			conversation.Account(did), did, device).scan(&k.Key, &k.Removed, optionalTime{&k.ErasedAt})
	})
	return k, err
}

// DeleteDeviceKeys deletes the keys of an account's devices.
func (s *Store) DeleteDeviceKeys(ctx context.Context, account string) error {
	return s.write(ctx, "delete device keys", func(c *conn) error {
		_, err := c.exec(`UPDATE catbird_devices SET signature_key = NULL WHERE account = ?1 AND signature_key IS NOT NULL`, account)
		return err
	})
}
