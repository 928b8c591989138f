package growth

import (
	"bytes"
	"context"
	"database/sql"
	_ "embed"
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	catbird "catbird/clients/go"
	"catbird/internal/mimi"
	"catbird/persistence"
	"catbird/persistence/postgres/transfer"
	"catbird/persistence/sqlite"
	"catbird/router/admin"
	"catbird/server"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/sqlitetest"
)

// The accounts and conversations of fill.sql.
const (
	alice, bob = "did:plc:alice", "did:plc:bob"
	live       = "aa01" // an actor serves it
	idle       = "aa02" // it has no owner
	abandoned  = "aa03"
	suite      = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"
)

// otherID is the id of the conversation and of the upload of another person.
func otherID(i uint32) string { return fmt.Sprintf("%08x%024x", i*2654435761, i) }

var reportedContent = []byte("the content of a reported message")

// size is the size of an installation.
type size struct {
	others  int // conversations of other people, and rows in each other table
	log     int // entries of the long logs
	members int // of the conversations with a long log
	convos  int // of alice and bob
}

//go:embed testdata/fill.sql
var fillSQL string

// fill returns the directory of an embedded database of this size.
func fill(t *testing.T, s size) string {
	dir := sqlitetest.Dir(t)
	db := must(sql.Open("sqlite", filepath.Join(dir, server.EmbeddedFile)+"?_pragma=synchronous(OFF)&_pragma=cache_size(-200000)"))
	defer db.Close()
	_, err := db.ExecContext(t.Context(), fmt.Sprintf(`BEGIN;
		CREATE TEMP TABLE size AS SELECT %d AS others, %d AS log, %d AS members, %d AS convos, x'%x' AS tag;
		CREATE TEMP TABLE n (i INTEGER PRIMARY KEY);
		WITH RECURSIVE r (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM r LIMIT %d) INSERT INTO n SELECT i FROM r;
		%s COMMIT`, s.others, s.log, s.members, s.convos, mimi.Tag(reportedContent), max(s.others, s.log, s.members, s.convos), fillSQL))
	check(t, err)
	return dir
}

// cost is the number of buffers or pages, by statement.
type cost map[string]int64

// world is a node whose periodic jobs do not run by themselves, so that each step sees only its own work.
type world struct {
	*testing.T
	size
	store   server.Store
	node    *harness.Node
	api     *catbird.Client
	admin   *admin.Client
	erased  chan struct{}    // receives when the node has erased an account
	collect func() cost      // returns the cost since its last call
	age     func(did string) // makes an account's phone look as if it was not seen for years

	round  int
	report string // the id of the newest one
	cost   cost   // of the current step
}

// databases are in this order, because PostgreSQL gets a copy before a node changes the embedded database.
var databases = []struct {
	name  string
	start func(t *testing.T, s size, dir string) *world
}{{"postgres", startPostgres}, {"sqlite", startSQLite}}

func startSQLite(t *testing.T, s size, dir string) *world {
	w := start(t, s, harness.DataDir(dir))
	w.collect = func() cost { return cost{"": must(w.store.(*sqlite.Store).PagesRead(t.Context()))} }
	w.age = func(did string) {
		db := must(sql.Open("sqlite", filepath.Join(dir, server.EmbeddedFile)+"?_pragma=busy_timeout(10000)"))
		defer db.Close()
		must(db.ExecContext(t.Context(), "UPDATE catbird_devices SET last_seen_at = ? WHERE did = ? AND id = 'phone'", time.Now().AddDate(-2, 0, 0).UnixMicro(), did))
	}
	return w
}

// copyToPostgres copies the embedded database in dir to a new server, and connects to it.
func copyToPostgres(t *testing.T, dir string, settings ...string) *pgx.Conn {
	postgres := must(servers.StartPostgresWith(append(settings, "shared_preload_libraries=pg_stat_statements", "fsync=off", "autovacuum=off")...))
	t.Cleanup(postgres.Close)
	must(transfer.Run(t.Context(), transfer.Config{Dir: dir, URL: postgres.URL()}))
	db := must(pgx.Connect(t.Context(), postgres.URL()))
	t.Cleanup(func() { db.Close(context.Background()) })
	must(db.Exec(t.Context(), "CREATE EXTENSION pg_stat_statements"))
	must(db.Exec(t.Context(), "VACUUM ANALYZE"))
	return db
}

func startPostgres(t *testing.T, s size, dir string) *world {
	return startOn(t, s, copyToPostgres(t, dir))
}

// startOn starts a node on the database of db.
func startOn(t *testing.T, s size, db *pgx.Conn) *world {
	// With one connection in each pool, the first round fills all caches of the catalog.
	w := start(t, s, harness.Postgres(db.Config().ConnString()), harness.DataDir(t.TempDir()), func(c *config.Config) { c.Database.MaxConnections = 3 })
	w.age = func(did string) {
		must(db.Exec(t.Context(), "UPDATE catbird_devices SET last_seen_at = $1 WHERE did = $2 AND id = 'phone'", time.Now().AddDate(-2, 0, 0), did))
	}
	var before cost // a reset would change the texts of statements, which are normalized only when they are prepared
	w.collect = func() cost {
		now, since := cost{}, cost{}
		var statement string
		var buffers int64
		rows := must(db.Query(t.Context(), "SELECT query, shared_blks_hit + shared_blks_read FROM pg_stat_statements WHERE query NOT LIKE '%pg_stat_statements%'"))
		must(pgx.ForEachRow(rows, []any{&statement, &buffers}, func() error {
			now[statement] += buffers
			since[statement] = now[statement] - before[statement]
			return nil
		}))
		before = now
		return since
	}
	return w
}

func start(t *testing.T, s size, options ...harness.Option) *world {
	w := &world{T: t, size: s, erased: make(chan struct{}, 1)}
	cfg := harness.Settings(append(options, harness.Actors(true))...)
	log := slog.New(slog.NewMultiHandler(harness.Logger(t).Handler(), slog.NewTextHandler(lineWatcher{"account erased", w.erased}, nil)))
	w.store = must(server.OpenStore(t.Context(), &cfg, log))
	t.Cleanup(func() { check(t, w.store.Close()) })
	w.node = harness.StartWithOptions(t, server.Options{
		Config: cfg, Logger: log, Store: withoutLateWork{w.store},
		UnreadInterval: time.Hour, ModerationInterval: time.Hour, CleanupDelay: time.Hour, FilesInterval: time.Hour,
	})
	w.api = w.client("phone")
	w.admin = w.node.Admin(t)
	return w
}

// withoutLateWork keeps the cleanup of files and the notifications, which a request causes later, from running during
// other steps. They have steps of their own.
type withoutLateWork struct{ server.Store }

func (withoutLateWork) TakeExpiredUploads(context.Context, time.Duration, int) ([]persistence.ExpiredUpload, error) {
	return nil, nil
}

func (withoutLateWork) TakeRetractions(context.Context, string, time.Duration) ([]string, error) {
	return nil, nil
}

func (withoutLateWork) Unread(context.Context, []string, []int64) ([]persistence.UnreadCount, error) {
	return nil, nil
}

func (withoutLateWork) Invitees(context.Context, []persistence.Window) ([]persistence.Invitee, error) {
	return nil, nil
}

// client returns a new client, which has no sessions.
func (w *world) client(device string) *catbird.Client {
	api := must(catbird.New(catbird.Config{BaseURLs: []string{w.node.URL}, Token: catbird.HS256([]byte(harness.Secret), ""), DeviceID: device}))
	w.Cleanup(api.Close)
	return api
}

// measure records the cost of f as that of the current step.
func (w *world) measure(f func(context.Context) error) {
	w.Helper()
	w.collect()
	check(w.T, f(w.Context()))
	w.cost = w.collect()
}

// lineWatcher is a log that signals each line with a text.
type lineWatcher struct {
	text  string
	found chan<- struct{}
}

func (l lineWatcher) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(l.text)) {
		l.found <- struct{}{}
	}
	return len(line), nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// errorOf drops a result.
func errorOf[T any](_ T, err error) error { return err }
