package sqlite

import (
	"context"
	"database/sql"

	"catbird/persistence"
)

const (
	checkPushSubscription = `SELECT EXISTS (SELECT 1 FROM catbird_push_key WHERE public_key = @server_key),
		EXISTS (SELECT 1 FROM catbird_devices WHERE did = @did AND id = @device AND id <> ''),
		EXISTS (SELECT 1 FROM catbird_push_subscriptions WHERE did = @did AND device = @device
			AND (endpoint, p256dh, auth, server_key, url, max_size) = (@endpoint, @p256dh, @auth, @server_key, @url, @max_size)),
		EXISTS (SELECT 1 FROM catbird_devices WHERE did = @did AND id = @device AND ended_push = @hash)`

	putPushSubscription = `REPLACE INTO catbird_push_subscriptions (account, did, device, endpoint, p256dh, auth, server_key, url, max_size)
		SELECT account, did, id, @endpoint, @p256dh, @auth, @server_key, @url, @max_size FROM catbird_devices WHERE did = @did AND id = @device`

	deviceSeenAt     = `(SELECT d.last_seen_at FROM catbird_devices d WHERE d.did = s.did AND d.id = s.device)`
	unansweredPushes = `iif(s.seen_at IS ` + deviceSeenAt + `, s.unanswered, 0)`

	countPushes = `UPDATE catbird_push_subscriptions AS s SET seen_at = ` + deviceSeenAt + `, unanswered = ` + unansweredPushes + ` + ?3
		WHERE did = ?1 AND device = ?2`

	pushTargets = `SELECT s.did, s.device, s.endpoint, s.p256dh, s.auth, s.server_key, s.url, s.max_size, k.private_key, ` + unansweredPushes + `
		FROM catbird_push_subscriptions s CROSS JOIN catbird_push_key k ON k.public_key = s.server_key
		WHERE s.did IN (SELECT value FROM json_each(?1)) AND NOT EXISTS (SELECT 1 FROM catbird_bans b WHERE b.account = s.account)`
)

// PutPushSubscription replaces the subscription of a device.
func (s *Store) PutPushSubscription(ctx context.Context, p persistence.PushSubscription) (ended bool, err error) {
	args := []any{
		sql.Named("did", p.DID), sql.Named("device", p.Device), sql.Named("endpoint", p.Endpoint), sql.Named("p256dh", p.P256DH),
		sql.Named("auth", p.Auth), sql.Named("server_key", p.ServerKey), sql.Named("url", p.URL), sql.Named("hash", persistence.EndpointHash(p.Endpoint)),
		sql.Named("max_size", p.MaxSize),
	}
	err = s.write(ctx, "store a push subscription", func(c *conn) error {
		var key, device, unchanged bool
		switch err := c.row(checkPushSubscription, args...).scan(&key, &device, &unchanged, &ended); {
		case err != nil:
			return err
		case !key:
			return persistence.ErrPushKeyChanged
		case !device:
			return persistence.ErrUnknownDevice
		case unchanged:
			return nil
		}
		if err := c.takeRoom(len(p.Endpoint) + len(p.URL)); err != nil {
			return err
		}
		_, err := c.exec(putPushSubscription, args...)
		return err
	})
	return ended, err
}

// CountPushes adds to the unanswered pushes of devices.
func (s *Store) CountPushes(ctx context.Context, counts []persistence.PushCount) error {
	return s.write(ctx, "count pushes", func(c *conn) error {
		for _, count := range counts {
			if _, err := c.exec(countPushes, count.DID, count.Device, count.Pushes); err != nil {
				return err
			}
		}
		return nil
	})
}

// PushTargets returns the usable subscriptions of dids.
func (s *Store) PushTargets(ctx context.Context, dids []string) ([]persistence.PushTarget, error) {
	return queryAll(ctx, s, "read push subscriptions", func(t *persistence.PushTarget) []any {
		return []any{&t.DID, &t.Device, &t.Endpoint, &t.P256DH, &t.Auth, &t.ServerKey, &t.URL, &t.MaxSize, &t.PrivateKey, &t.Unanswered}
	}, pushTargets, jsonList(dids))
}
