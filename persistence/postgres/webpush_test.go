package postgres

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// A node of release 0.6 runs only putPushSubscriptionSQL.
func TestANodeOfTheLastReleaseResetsTheSizeOfPushes(t *testing.T) {
	const did = "did:plc:alice"
	s, _ := newStore(t)
	exec := func(sql string, args pgx.NamedArgs) {
		t.Helper()
		if err := s.pipeline(t.Context(), s.main, "test", changes, func(b *pgx.Batch) { b.Queue(sql, args) }); err != nil {
			t.Fatal(err)
		}
	}
	key, err := s.EnsurePushKey(t.Context(), persistence.PushKey{Public: []byte("public"), Private: []byte("private")})
	if err != nil {
		t.Fatal(err)
	}
	exec(`INSERT INTO catbird_devices (account, did, id) VALUES (@did, @did, 'phone')`, pgx.NamedArgs{"did": did})
	asking := persistence.PushSubscription{DID: did, Device: "phone", Endpoint: "browser", P256DH: key, Auth: key, ServerKey: key, MaxSize: 4096}
	if _, err := s.PutPushSubscription(t.Context(), asking); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		endpoint string
		want     int
	}{{"browser", 4096}, {"relay", 0}} {
		exec(putPushSubscriptionSQL, pgx.NamedArgs{"did": did, "device": "phone", "endpoint": c.endpoint, "p256dh": key, "auth": key, "server_key": key, "url": ""})
		if targets, err := s.PushTargets(t.Context(), []string{did}); err != nil || len(targets) != 1 || targets[0].MaxSize != c.want {
			t.Errorf("the %s has the subscriptions %+v (%v), want the size %d", c.endpoint, targets, err, c.want)
		}
	}
}
