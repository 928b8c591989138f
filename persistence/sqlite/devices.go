package sqlite

import (
	"context"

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

// addDevice registers a device. If it is new, addDevice returns the account's conversations.
func addDevice(c *conn, did, device string) ([]persistence.Revision, error) {
	account := conversation.Account(did)
	added, err := c.exec(`INSERT OR IGNORE INTO catbird_devices (account, did, id) VALUES (?1, ?2, ?3)`, account, did, device)
	if err != nil || added == 0 {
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
		for _, statement := range []string{
			`DELETE FROM catbird_key_packages WHERE did = ?1 AND catbird_device = ?2 AND consumed = 0`,
			`DELETE FROM welcome_messages WHERE recipient_did = ?1 AND catbird_device = ?2 AND consumed = 0`,
		} {
			if _, err := c.exec(statement, did, device); err != nil {
				return err
			}
		}
		removed, err := c.exec(`DELETE FROM catbird_devices WHERE did = ?1 AND id = ?2`, did, device)
		if removed > 0 {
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

// touchConvos increases the revisions of a member's conversations.
func touchConvos(c *conn, did string) ([]persistence.Revision, error) {
	return selectAll(c, func(r *persistence.Revision) []any { return []any{&r.Convo, &r.Rev} }, `
		UPDATE conversations SET catbird_rev = catbird_rev + 1
		WHERE id IN (SELECT convo_id FROM members WHERE member_did = ?1 AND left_at IS NULL) RETURNING id, catbird_rev`, did)
}
