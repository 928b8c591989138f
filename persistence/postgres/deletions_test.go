package postgres

import (
	"testing"
	"time"

	"catbird/persistence/storetest"
	"catbird/test/servers"
)

func TestTombstoneKeepsOnlyTheTag(t *testing.T) {
	t.Parallel()
	url := servers.Postgres(t)
	s := prepare(t, url)
	tag := storetest.EraseTaggedMessages(t, s)
	conn := connect(t, url)
	var tombstones, served int
	err := conn.QueryRow(timeout(t), `SELECT count(*) FILTER (WHERE ciphertext = '' AND catbird_report_tag = $1 AND catbird_kept_until > $2),
		count(*) FILTER (WHERE expires_at > now()) FROM messages`, tag, time.Now().Add(24*time.Hour)).Scan(&tombstones, &served)
	if err != nil || tombstones != 3 || served != 0 {
		t.Errorf("got %d tombstones with the tag, and %d rows that an earlier release would serve (%v); want 3 and 0", tombstones, served, err)
	}
}
