package sqlite_test

import (
	"testing"

	"catbird/persistence/storetest"
	"catbird/test/sqlitetest"
)

func TestTombstoneKeepsOnlyTheTag(t *testing.T) {
	t.Parallel()
	dir := sqlitetest.Dir(t)
	tag := storetest.EraseTaggedMessages(t, openStore(t, dir))
	var tombstones int
	err := openRaw(t, dir).QueryRowContext(t.Context(),
		`SELECT count(*) FROM messages WHERE ciphertext = x'' AND catbird_report_tag = ?1 AND expires_at = 0`, tag).Scan(&tombstones)
	if err != nil || tombstones != 3 {
		t.Errorf("got %d tombstones with the tag (%v), want 3", tombstones, err)
	}
}
