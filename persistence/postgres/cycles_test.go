package postgres

import (
	"os"
	"testing"

	"catbird/persistence/storetest"
)

func TestMigrationRepairsCycles(t *testing.T) {
	_, conn := newStore(t)
	run(t, conn, `INSERT INTO conversations (id, creator_did, created_at, catbird_replaced_by, catbird_replaces)
		SELECT id, 'alice', to_timestamp(ascii(id)), nullif(successor, ''), nullif(predecessor, '')
		FROM (VALUES `+storetest.DamagedLinks+`) l (id, successor, predecessor)`)
	migration, err := os.ReadFile("migrations/00018_blocks.sql") // it can run again
	if err != nil {
		t.Fatal(err)
	}
	run(t, conn, string(migration))
	got := value[string](t, conn, `SELECT string_agg(concat(id, ',', catbird_replaced_by, ',', catbird_replaces), ' ' ORDER BY id) FROM conversations`)
	if got != storetest.RepairedLinks {
		t.Errorf("got the links %s, want %s", got, storetest.RepairedLinks)
	}
}
