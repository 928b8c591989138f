package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	// putPushSubscriptionSQL writes nothing if the subscription is unchanged, as it is for most connects.
	putPushSubscriptionSQL = `
WITH device AS MATERIALIZED (
	SELECT account, did, id, ended_push FROM catbird_devices WHERE did = @did AND id = @device AND id <> '' FOR KEY SHARE
), key AS MATERIALIZED (
	SELECT public_key FROM catbird_push_key WHERE public_key = @server_key
), stored AS (
	INSERT INTO catbird_push_subscriptions AS s (account, did, device, endpoint, p256dh, auth, server_key, url, max_size)
	SELECT d.account, d.did, d.id, @endpoint::text, @p256dh::bytea, @auth::bytea, k.public_key, @url::text, @max_size::integer FROM device d, key k
	ON CONFLICT (account, did, device) DO UPDATE
	SET endpoint = excluded.endpoint, p256dh = excluded.p256dh, auth = excluded.auth, server_key = excluded.server_key, url = excluded.url,
		max_size = excluded.max_size, unanswered = 0
	WHERE (s.endpoint, s.p256dh, s.auth, s.server_key, s.url, s.max_size)
		<> (excluded.endpoint, excluded.p256dh, excluded.auth, excluded.server_key, excluded.url, excluded.max_size)
)
SELECT EXISTS (SELECT FROM key), EXISTS (SELECT FROM device), EXISTS (SELECT FROM device WHERE ended_push = @hash)`

	deviceSeenAtSQL = `(SELECT d.last_seen_at FROM catbird_devices d WHERE d.did = s.did AND d.id = s.device)`
	unansweredSQL   = `CASE WHEN s.seen_at IS NOT DISTINCT FROM ` + deviceSeenAtSQL + ` THEN s.unanswered ELSE 0 END`

	// countPushesSQL waits for no lock, so batches of different nodes cannot deadlock.
	countPushesSQL = `
UPDATE catbird_push_subscriptions s SET seen_at = ` + deviceSeenAtSQL + `, unanswered = ` + unansweredSQL + ` + (
	SELECT u.pushes FROM unnest(@dids::text[], @devices::text[], @pushes::int[]) u (did, device, pushes) WHERE u.did = s.did AND u.device = s.device)
WHERE ctid = ANY(ARRAY(SELECT l.ctid FROM unnest(@dids::text[], @devices::text[]) u (did, device),
	LATERAL (SELECT ctid FROM catbird_push_subscriptions WHERE did = u.did AND device = u.device FOR UPDATE SKIP LOCKED) l))`

	pushTargetsSQL = `
SELECT s.did, s.device, s.endpoint, s.p256dh, s.auth, s.server_key, s.url, s.max_size, k.private_key, ` + unansweredSQL + ` FROM unnest(@dids::text[]) u (did)
CROSS JOIN LATERAL (SELECT * FROM catbird_push_subscriptions s WHERE s.did = u.did OFFSET 0) s
JOIN catbird_push_key k ON k.public_key = s.server_key
WHERE (SELECT true FROM catbird_bans b WHERE b.account = s.account) IS NULL`
)

// PutPushSubscription replaces the subscription of a device.
func (s *Store) PutPushSubscription(ctx context.Context, p persistence.PushSubscription) (ended bool, err error) {
	args := pgx.NamedArgs{
		"did": p.DID, "device": p.Device, "endpoint": p.Endpoint, "p256dh": p.P256DH, "auth": p.Auth, "server_key": p.ServerKey, "url": p.URL,
		"hash": persistence.EndpointHash(p.Endpoint), "max_size": p.MaxSize,
	}
	var key, device bool
	err = s.pipeline(ctx, s.main, "store a push subscription", changes, func(b *pgx.Batch) {
		b.Queue(putPushSubscriptionSQL, args).QueryRow(func(row pgx.Row) error { return row.Scan(&key, &device, &ended) })
	})
	switch {
	case err != nil:
		return false, err
	case !key:
		return false, persistence.ErrPushKeyChanged
	case !device:
		return false, persistence.ErrUnknownDevice
	}
	return ended, nil
}

// CountPushes adds to the unanswered pushes of devices.
func (s *Store) CountPushes(ctx context.Context, counts []persistence.PushCount) error {
	var dids, devices []string
	var pushes []int
	for _, c := range counts {
		dids, devices, pushes = append(dids, c.DID), append(devices, c.Device), append(pushes, c.Pushes)
	}
	return s.pipeline(ctx, s.main, "count pushes", changes, func(b *pgx.Batch) {
		b.Queue(countPushesSQL, pgx.NamedArgs{"dids": dids, "devices": devices, "pushes": pushes})
	})
}

// PushTargets returns the usable subscriptions of dids.
func (s *Store) PushTargets(ctx context.Context, dids []string) ([]persistence.PushTarget, error) {
	return selectAll[persistence.PushTarget](ctx, s, "read push subscriptions", reads, pushTargetsSQL, pgx.NamedArgs{"dids": dids})
}
