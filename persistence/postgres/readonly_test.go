package postgres

import (
	"errors"
	"testing"
	"time"

	"catbird/test/servers"
)

// Operators can check a legacy database before they migrate it.
func TestPrepareReadOnly(t *testing.T) {
	url := servers.Postgres(t)
	conn := connect(t, url)
	empty := openStore(t, url)
	if err := empty.PrepareReadOnly(timeout(t)); !errors.Is(err, ErrNoTables) {
		t.Errorf("an empty database: %v, want ErrNoTables", err)
	}
	run(t, conn, minimalLegacySchema)
	run(t, conn, `INSERT INTO conversations VALUES ('aa', 'did:plc:a', 2, now(), now());
		INSERT INTO members VALUES ('aa', 'did:plc:a', now(), NULL, 0);
		INSERT INTO messages VALUES
			('1', 'aa', 'did:plc:a', 'commit', 1, 0, '', now(), NULL), ('2', 'aa', NULL, 'commit', 1, NULL, '', now(), NULL),
			('3', 'aa', 'did:plc:a', 'app', 1, 1, '', now(), NULL), ('4', 'aa', 'did:plc:a', 'app', 1, 3, '', now(), NULL)`)
	s := openStore(t, url)
	if err := s.PrepareReadOnly(timeout(t)); err != nil {
		t.Fatal(err)
	}
	found, err := s.Integrity(timeout(t), time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	if found.DuplicateEpochs.Count != 1 || found.SequenceGaps.Count == 0 || found.EpochMismatches.Count != 1 {
		t.Errorf("integrity: got %+v, want 1 duplicate epoch, some gaps and 1 mismatch", found)
	}
	view, err := s.Overview(timeout(t), "aa")
	if err != nil || view.Epoch != 2 || len(view.Members) != 1 {
		t.Errorf("overview: got %+v, %v; want epoch 2 and 1 member", view, err)
	}
	if n := value[int](t, conn, `SELECT count(*)::int FROM pg_attribute WHERE attrelid = 'messages'::regclass AND attname LIKE 'catbird%'`); n != 0 {
		t.Errorf("PrepareReadOnly added %d columns, want 0", n)
	}
	// The views outlast neither a migration by another process nor one by this store.
	prepare(t, url)
	s.main.p.Reset()
	if _, err := s.Overview(timeout(t), "aa"); err != nil {
		t.Errorf("a new connection after a migration: %v", err)
	}
	if err := s.Prepare(timeout(t)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.main.p.Exec(timeout(t), `UPDATE members SET catbird_read_seq = 1`); err != nil {
		t.Errorf("a write to a new column: %v", err)
	}
	s = openStore(t, url)
	if err := s.PrepareReadOnly(timeout(t)); err != nil {
		t.Fatal(err)
	}
	again, err := s.Integrity(timeout(t), time.Time{})
	if err != nil || again.DuplicateEpochs.Count != 1 {
		t.Errorf("integrity after the migration: got %+v, %v; want 1 duplicate epoch", again, err)
	}
}
