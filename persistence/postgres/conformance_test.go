package postgres

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence/storetest"
	"catbird/test/servers"
	"catbird/test/tier"
)

func TestConformance(t *testing.T) { runConformance(t, "") }

// The suite must also pass on a database of the legacy server, while that server uses
// it.
func TestConformanceWithLegacyServer(t *testing.T) {
	tier.Long(t, "repeats the whole suite")
	runConformance(t, fullLegacySchema, withLegacyServer)
}

// linguisticCollationSQL orders names as most databases do. The servers of tests compare bytes.
const linguisticCollationSQL = `
ALTER TABLE members ALTER member_did TYPE text COLLATE "und-x-icu";
ALTER TABLE catbird_devices ALTER id TYPE text COLLATE "und-x-icu";
ALTER TABLE catbird_key_packages ALTER catbird_device TYPE text COLLATE "und-x-icu"`

// runConformance runs the suite on databases that initially have the given legacy tables.
func runConformance(t *testing.T, legacyTables string, change ...func(*Config)) {
	original := servers.Postgres(t)
	conn := connect(t, original)
	run(t, conn, legacyTables)
	conn.Close(timeout(t))
	prepare(t, original).Close()
	conn = connect(t, original)
	run(t, conn, linguisticCollationSQL)
	conn.Close(timeout(t))
	storetest.Run(t, func(t testing.TB) storetest.Harness {
		url := servers.CopyPostgres(t, original)
		s := prepare(t, url, change...)
		return storetest.Harness{Store: s, Raw: rawWriter{url}, LegacyServer: s.cfg.LegacyServer}
	})
}

// rawWriter writes to the database like the legacy server or an operator.
type rawWriter struct{ url string }

func (r rawWriter) exec(ctx context.Context, sql string, args ...any) error {
	conn, err := pgx.Connect(ctx, r.url)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, sql, args...)
	return err
}

// InsertMessage writes like the legacy server. It first marks the conversation as one that the
// legacy server may write to.
func (r rawWriter) InsertMessage(ctx context.Context, m storetest.RawMessage) error {
	if err := r.exec(ctx, `UPDATE conversations SET catbird_messages = NULL, catbird_legacy_rows = NULL WHERE id = $1`, m.Convo); err != nil {
		return err
	}
	insert := func(seq *int64) error {
		return r.exec(ctx, `INSERT INTO messages (id, convo_id, sender_did, message_type, epoch, seq, ciphertext, created_at)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8)`, m.ID, m.Convo, m.Sender, string(m.Kind), m.Epoch, seq, m.Ciphertext, m.At)
	}
	err := insert(m.Seq)
	if codeOf(err) == "23502" { // NOT NULL
		err = insert(new(int64))
	}
	return err
}

func (r rawWriter) DeleteMessage(ctx context.Context, id string) error {
	return r.exec(ctx, `DELETE FROM messages WHERE id = $1`, id)
}

func (r rawWriter) SetVersion(ctx context.Context, convo string, epoch, seq int64) error {
	return r.exec(ctx, `UPDATE conversations SET current_epoch = $2, catbird_seq = $3 WHERE id = $1`, convo, epoch, seq)
}

func (r rawWriter) AgeReport(ctx context.Context, id string, by time.Duration) error {
	return r.exec(ctx, `UPDATE catbird_reports SET created_at = created_at - $2::interval, closed_at = closed_at - $2::interval WHERE id = $1`, id, by)
}

func (r rawWriter) AgeNotices(ctx context.Context, convo string, by time.Duration) error {
	return r.exec(ctx, `UPDATE catbird_notices SET created_at = created_at - make_interval(secs => $2) WHERE convo_id = $1`, convo, by.Seconds())
}

func (r rawWriter) ForgetReadPosition(ctx context.Context, convo, did string) error {
	return r.exec(ctx, `UPDATE members SET catbird_read_seq = 0, catbird_read_count = catbird_read - 1 WHERE convo_id = $1 AND member_did = $2`, convo, did)
}

func (r rawWriter) SetLastSeen(ctx context.Context, did, device string, at time.Time) error {
	return r.exec(ctx, `UPDATE catbird_devices SET last_seen_at = $3 WHERE did = $1 AND id = $2`, did, device, at)
}

func (r rawWriter) SetRemovedAt(ctx context.Context, did, device string, at time.Time) error {
	return r.exec(ctx, `UPDATE catbird_removed_devices SET removed_at = $3 WHERE did = $1 AND id = $2`, did, device, at)
}
