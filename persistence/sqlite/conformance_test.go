package sqlite_test

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"go.uber.org/goleak"
	_ "modernc.org/sqlite"

	"catbird/persistence/sqlite"
	"catbird/persistence/storetest"
	"catbird/test/sqlitetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestConformance(t *testing.T) {
	t.Parallel()
	storetest.Run(t, openHarness)
}

// openStore opens and prepares a store in dir.
func openStore(t testing.TB, dir string) *sqlite.Store {
	t.Helper()
	s, err := sqlite.Open(t.Context(), sqlite.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	if err := s.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

func openHarness(t testing.TB) storetest.Harness {
	t.Helper()
	dir := sqlitetest.Dir(t)
	s := openStore(t, dir)
	return storetest.Harness{Store: s, Raw: &rawWriter{db: openRaw(t, dir)}}
}

// openRaw opens the database file without the store.
func openRaw(t testing.TB, dir string) *sql.DB {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "catbird.db")+"?_pragma=busy_timeout(10000)")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Errorf("close the raw handle: %v", err)
		}
	})
	return db
}

type rawWriter struct{ db *sql.DB }

func (r *rawWriter) InsertMessage(ctx context.Context, m storetest.RawMessage) error {
	_, err := r.db.ExecContext(ctx, `DROP INDEX IF EXISTS catbird_messages_seq; DROP INDEX IF EXISTS catbird_messages_epoch`)
	if err != nil {
		return fmt.Errorf("drop the unique indexes: %w", err)
	}
	_, err = r.db.ExecContext(ctx, `
		INSERT INTO messages (id, convo_id, sender_did, message_type, epoch, seq, ciphertext, created_at)
		VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)`,
		m.ID, m.Convo, m.Sender, string(m.Kind), m.Epoch, m.Seq, m.Ciphertext, m.At.UnixMicro())
	return err
}

func (r *rawWriter) DeleteMessage(ctx context.Context, id string) error {
	_, err := r.db.ExecContext(ctx, `DELETE FROM messages WHERE id = ?1`, id)
	return err
}

func (r *rawWriter) SetVersion(ctx context.Context, convo string, epoch, seq int64) error {
	_, err := r.db.ExecContext(ctx, `UPDATE conversations SET current_epoch = ?2, catbird_seq = ?3 WHERE id = ?1`, convo, epoch, seq)
	return err
}

func (r *rawWriter) AgeReport(ctx context.Context, id string, by time.Duration) error {
	_, err := r.db.ExecContext(ctx, `UPDATE catbird_reports SET created_at = created_at - ?2, closed_at = closed_at - ?2 WHERE id = ?1`, id, by.Microseconds())
	return err
}

func (r *rawWriter) AgeNotices(ctx context.Context, convo string, by time.Duration) error {
	_, err := r.db.ExecContext(ctx, `UPDATE catbird_notices SET created_at = created_at - ?2 WHERE convo_id = ?1`, convo, by.Microseconds())
	return err
}

func (r *rawWriter) ForgetReadPosition(ctx context.Context, convo, did string) error {
	_, err := r.db.ExecContext(ctx, `UPDATE members SET catbird_read_seq = 0, catbird_read_count = catbird_read - 1 WHERE convo_id = ?1 AND member_did = ?2`, convo, did)
	return err
}

func (r *rawWriter) SetLastSeen(ctx context.Context, did, device string, at time.Time) error {
	_, err := r.db.ExecContext(ctx, `UPDATE catbird_devices SET last_seen_at = ?3 WHERE did = ?1 AND id = ?2`, did, device, at.UnixMicro())
	return err
}

func (r *rawWriter) SetRemovedAt(ctx context.Context, did, device string, at time.Time) error {
	_, err := r.db.ExecContext(ctx, `UPDATE catbird_removed_devices SET number = ?3 WHERE did = ?1 AND id = ?2`, did, device, at.UnixMicro())
	return err
}
