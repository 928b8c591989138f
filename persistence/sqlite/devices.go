package sqlite

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// ListDevices returns the devices of accounts.
func (s *Store) ListDevices(ctx context.Context, dids []string) (devices []persistence.Device, err error) {
	err = s.query(ctx, "list devices", func(c *conn) error {
		devices, err = selectAll(c, func(d *persistence.Device) []any { return []any{&d.DID, &d.ID} },
			`SELECT did, id FROM catbird_devices WHERE did IN (SELECT value FROM json_each(?1)) ORDER BY did, id`, jsonList(dids))
		return err
	})
	return devices, err
}

// DeviceDetails returns the devices of did with their times.
func (s *Store) DeviceDetails(ctx context.Context, did string) ([]persistence.DeviceDetails, error) {
	return queryAll(ctx, s, "list devices", func(d *persistence.DeviceDetails) []any {
		return []any{&d.ID, &d.Name, (*storedTime)(&d.RegisteredAt), (*storedTime)(&d.LastSeenAt)}
	}, `SELECT id, coalesce(name, ''), registered_at, last_seen_at FROM catbird_devices WHERE did = ?1 ORDER BY id`, did)
}

// DeviceRemovedAt returns the time of the device's last removal, or nil.
func (s *Store) DeviceRemovedAt(ctx context.Context, did, device string) (at *time.Time, err error) {
	err = s.query(ctx, "find removed device", func(c *conn) error {
		return c.row(`SELECT max(number) FROM catbird_removed_devices WHERE account = ?1 AND did = ?2 AND id = ?3`,
			conversation.Account(did), did, device).scan(optionalTime{&at})
	})
	return at, err
}

// removalsSinceSQL returns the time of the migration that has created catbird_removed_devices.
const removalsSinceSQL = `SELECT unixepoch(max(tstamp)) * 1000000 FROM ` + versionTable + ` WHERE version_id = 14`

// RemovalsSince returns when the database began to record removals.
func (s *Store) RemovalsSince(ctx context.Context) (since time.Time, err error) {
	err = s.query(ctx, "find the start of removals", func(c *conn) error {
		return c.row(removalsSinceSQL).scan((*storedTime)(&since))
	})
	return since, err
}

// markDeviceSeen updates last_seen_at, and reports whether the device is registered.
func markDeviceSeen(c *conn, did, device string) (bool, error) {
	n, err := c.exec(`UPDATE catbird_devices SET last_seen_at = ?3 WHERE did = ?1 AND id = ?2`, did, device, micros(time.Now()))
	return n > 0, err
}

// insertDevice inserts a device unless it exists, and reports whether it is new.
func insertDevice(c *conn, did, device string) (bool, error) {
	n, err := c.exec(`INSERT OR IGNORE INTO catbird_devices (account, did, id, registered_at, last_seen_at) VALUES (?1, ?2, ?3, ?4, ?4)`,
		conversation.Account(did), did, device, micros(time.Now()))
	return n > 0, err
}

// addDevice registers a new device, and returns the account's conversations.
func addDevice(c *conn, did, device string) ([]persistence.Revision, error) {
	account := conversation.Account(did)
	if _, err := insertDevice(c, did, device); err != nil {
		return nil, err
	}
	var devices int
	if err := c.row(`SELECT count(*) FROM catbird_devices WHERE account = ?1`, account).scan(&devices); err != nil {
		return nil, err
	}
	if devices > conversation.MaxDevices {
		return nil, conversation.ErrTooManyDevices
	}
	return touchConvos(c, did)
}

// RemoveDevice deletes a device and everything that belongs to it.
func (s *Store) RemoveDevice(ctx context.Context, did, device string) (change persistence.DeviceChange, err error) {
	err = s.write(ctx, "remove device", func(c *conn) error {
		// A trigger records the deletion of a device's row, so an unregistered device gets one first.
		unregistered, err := insertDevice(c, did, device)
		if err != nil {
			return err
		}
		for _, statement := range []string{
			`DELETE FROM catbird_devices WHERE did = ?1 AND id = ?2`,
			`DELETE FROM welcome_messages WHERE recipient_did = ?1 AND catbird_device = ?2 AND catbird_past`,
			`DELETE FROM catbird_key_packages WHERE did = ?1 AND catbird_device = ?2 AND consumed = 0`,
			`DELETE FROM welcome_messages WHERE recipient_did = ?1 AND catbird_device = ?2 AND consumed = 0`,
		} {
			if _, err := c.exec(statement, did, device); err != nil {
				return err
			}
		}
		if !unregistered {
			change.Convos, err = touchConvos(c, did)
		}
		if err != nil {
			return err
		}
		change.DeletedTokens, err = deleteAccessTokens(c, `account = ?1 AND did = ?2 AND device = ?3`, conversation.Account(did), did, device)
		return err
	})
	return change, err
}

// touchConvos increases the revisions of a member's conversations. A hidden invitee causes no events.
func touchConvos(c *conn, did string) ([]persistence.Revision, error) {
	return selectAll(c, func(r *persistence.Revision) []any { return []any{&r.Convo, &r.Rev} }, `
		UPDATE conversations SET catbird_rev = catbird_rev + 1
		WHERE id IN (SELECT convo_id FROM members m WHERE member_did = ?1 AND left_at IS NULL AND NOT `+hiddenFromCaller+`)
		RETURNING id, catbird_rev`, did)
}
