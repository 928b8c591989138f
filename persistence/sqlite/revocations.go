package sqlite

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

func revokedUntil(c *conn, account string) (until int64, err error) {
	_, err = c.row(`SELECT revoked_until FROM catbird_revocations WHERE account = ?1`, account).found(&until)
	return until, err
}

// AccessTokenOrigin returns the origin of a valid access token. For a row without one, it uses the
// start of the session, an hour before its end.
func (s *Store) AccessTokenOrigin(ctx context.Context, hash []byte) (origin *persistence.TokenOrigin, err error) {
	err = s.query(ctx, "find access token", func(c *conn) error {
		var o persistence.TokenOrigin
		found, err := c.row(`
			SELECT coalesce(issued, expires_at / 1000000 - 3600), coalesce(earliest, expires_at / 1000000 - 3600), coalesce(ahead_ms, 0),
				iif(by_key, device, '')
			FROM catbird_access_tokens WHERE hash = ?1 AND expires_at > ?2`, hash, micros(time.Now())).found(&o.Issued, &o.Earliest, &o.AheadMs, &o.Device)
		if found {
			origin = &o
		}
		return err
	})
	return origin, err
}

// admitDevice registers the device of an upload, unless the upload's token is revoked.
func admitDevice(c *conn, p persistence.KeyPackageUpload) (change persistence.DeviceChange, err error) {
	did := p.Request.Caller
	until, err := revokedUntil(c, conversation.Account(did))
	if err != nil {
		return change, err
	}
	known, err := markDeviceSeen(c, did, p.Device)
	if err != nil {
		return change, err
	}
	if err := p.Origin.CheckUpload(until, known); err != nil {
		return change, err
	}
	if change.Registered = !known; !known {
		change.Convos, err = addDevice(c, did, p.Device)
	} else if p.Replace {
		change.Convos, err = touchConvos(c, did)
	}
	if err == nil && p.Replace {
		_, err = c.exec(`UPDATE catbird_devices SET replaced_at = last_seen_at WHERE did = ?1 AND id = ?2`, did, p.Device)
	}
	if err == nil && p.Name != "" {
		_, err = c.exec(`UPDATE catbird_devices SET name = ?3 WHERE did = ?1 AND id = ?2`, did, p.Device, p.Name)
	}
	return change, err
}
