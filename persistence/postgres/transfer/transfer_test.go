package transfer

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"catbird/persistence/postgres"
	"catbird/persistence/sqlite"
	"catbird/test/servers"
	"catbird/test/sqlitetest"
)

// seedSQL stores a conversation with 500 messages, the first of them empty, and the session of a
// killed node. The key for stamps is one more row.
const (
	seedRows = 503
	seedSQL  = `
INSERT INTO conversations (id, creator_did, created_at, updated_at, group_id, catbird_last_activity, catbird_seq, catbird_claim)
VALUES ('aa', 'did:plc:alice', 1, 1, 'aa', 1, 500, 's');
WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500)
INSERT INTO messages (id, convo_id, message_type, epoch, seq, created_at, ciphertext) SELECT 'm' || i, 'aa', 'app', 0, i, i, zeroblob(i - 1) FROM n;
INSERT INTO catbird_sessions (id, node, address, ttl_ms, started_at) VALUES ('s', 'a', '', 5000, 1)`
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newConfig(t *testing.T) Config {
	t.Helper()
	cfg := Config{Dir: sqlitetest.Dir(t), URL: servers.Postgres(t), BatchRows: 100}
	changeSource(t, cfg, seedSQL)
	return cfg
}

func changeSource(t *testing.T, cfg Config, statements string) {
	t.Helper()
	db, err := sql.Open("sqlite", filepath.Join(cfg.Dir, "catbird.db"))
	check(t, err)
	_, err = db.ExecContext(t.Context(), statements)
	check(t, errors.Join(err, db.Close()))
}

func connectTarget(t *testing.T, cfg Config) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), cfg.URL)
	check(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

func changeTarget(t *testing.T, cfg Config, statements string) {
	t.Helper()
	_, err := connectTarget(t, cfg).Exec(t.Context(), statements)
	check(t, err)
}

// prepareNode does what a node does before it serves.
func prepareNode(t *testing.T, cfg Config) error {
	t.Helper()
	s, err := postgres.Open(t.Context(), postgres.Config{URL: cfg.URL, Logger: slog.New(slog.DiscardHandler)})
	check(t, err)
	return errors.Join(s.Prepare(t.Context()), s.Close())
}

// interrupt runs a transfer until a step has completed a number of rows.
func interrupt(t *testing.T, cfg Config, step Step, rows int64) Result {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cfg.Progress = func(p Progress) {
		if p.Step == step && p.Rows >= rows {
			cancel()
		}
	}
	result, err := Run(ctx, cfg)
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want an interruption while %s", err, step)
	}
	return result
}

func expectError(t *testing.T, cfg Config, want error) {
	t.Helper()
	if _, err := Run(t.Context(), cfg); !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}

func TestResume(t *testing.T) {
	cfg := newConfig(t)
	file := filepath.Join(cfg.Dir, "catbird.db")
	before, err := os.ReadFile(file)
	check(t, err)

	interrupt(t, cfg, Reading, 100)
	if prepareNode(t, cfg) == nil {
		t.Error("nodes accept the target of a transfer that was interrupted while reading")
	}
	copied := interrupt(t, cfg, Copying, 200).Copied
	if copied != 201 || prepareNode(t, cfg) == nil {
		t.Errorf("copied %d rows, want 201 and a target that nodes refuse", copied)
	}
	copied += interrupt(t, cfg, Verifying, seedRows).Copied
	if copied != seedRows || prepareNode(t, cfg) == nil {
		t.Errorf("copied %d rows, want %d and a target that nodes refuse", copied, seedRows)
	}
	for _, want := range []Result{{Rows: seedRows}, {Rows: seedRows, AlreadyFinished: true}} {
		if got, err := Run(t.Context(), cfg); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
		check(t, prepareNode(t, cfg))
	}
	var live int
	check(t, connectTarget(t, cfg).QueryRow(t.Context(), `SELECT count(*) FROM catbird_sessions WHERE NOT ended`).Scan(&live))
	if live != 0 {
		t.Error("the session of the killed node still owns its conversations")
	}
	if after, err := os.ReadFile(file); err != nil || !bytes.Equal(before, after) {
		t.Errorf("the source has changed: %v", err)
	}
}

func TestDifferencesAreDetected(t *testing.T) {
	cfg := newConfig(t)
	interrupt(t, cfg, Copying, 200)

	changeSource(t, cfg, `UPDATE messages SET epoch = 1 WHERE seq = 7`)
	expectError(t, cfg, ErrSourceChanged)
	changeSource(t, cfg, `UPDATE messages SET epoch = 0 WHERE seq = 7`)

	changeTarget(t, cfg, `UPDATE messages SET ciphertext = '\x01' WHERE seq = 2`)
	expectError(t, cfg, ErrMismatch)
	if setup, ok := errors.AsType[*postgres.SetupError](prepareNode(t, cfg)); !ok || !strings.Contains(setup.Cure, "transfer") {
		t.Errorf("after a failed verification, a node got %v, want an error that names the transfer", setup)
	}
}

func TestTargetMustBeEmpty(t *testing.T) {
	cfg := newConfig(t)
	changeTarget(t, cfg, `CREATE TABLE invoices (id int)`)
	expectError(t, cfg, ErrTargetNotEmpty)
	changeTarget(t, cfg, `DROP TABLE invoices; CREATE TABLE messages AS SELECT 1 AS id`)
	expectError(t, cfg, ErrTargetNotEmpty)
	var created int
	check(t, connectTarget(t, cfg).QueryRow(t.Context(), `SELECT count(*) FROM pg_tables WHERE schemaname = current_schema()`).Scan(&created))
	if created != 1 {
		t.Errorf("the refused target has %d tables, want its own only", created)
	}

	changeTarget(t, cfg, `DROP TABLE messages`)
	check(t, prepareNode(t, cfg))
	changeTarget(t, cfg, `INSERT INTO conversations (id, creator_did) VALUES ('bb', 'did:plc:bob')`)
	expectError(t, cfg, ErrTargetNotEmpty)
	changeTarget(t, cfg, `DELETE FROM conversations`)
	expectError(t, cfg, nil)
}

func TestUnusableSources(t *testing.T) {
	expectError(t, Config{Dir: t.TempDir()}, os.ErrNotExist)

	cfg := newConfig(t)
	node, err := sqlite.Open(t.Context(), sqlite.Config{Dir: cfg.Dir})
	check(t, err)
	expectError(t, cfg, sqlite.ErrInUse)
	check(t, node.Close())

	changeSource(t, cfg, `INSERT INTO catbird_schema_version (version_id, is_applied) VALUES (9999, true)`)
	if _, err := Run(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "schema version 9999") {
		t.Errorf("got %v, want an error about the later schema", err)
	}
}
