package postgres

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"go.uber.org/goleak"

	"catbird/test/servers"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// discard suppresses the log output of expected failures.
var discard = slog.New(slog.DiscardHandler)

// timeout returns a context with a deadline for one step of a test.
func timeout(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// openStore opens a store without preparing it.
func openStore(t testing.TB, url string, change ...func(*Config)) *Store {
	t.Helper()
	cfg := Config{URL: url, Logger: discard, MaxConnections: 12}
	for _, c := range change {
		c(&cfg)
	}
	s, err := Open(context.Background(), cfg)
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// prepare opens and prepares a store.
func prepare(t testing.TB, url string, change ...func(*Config)) *Store {
	t.Helper()
	s := openStore(t, url, change...)
	if err := s.Prepare(timeout(t)); err != nil {
		t.Fatalf("prepare: %v", err)
	}
	return s
}

// connect returns a connection like that of the legacy server or an operator.
func connect(t testing.TB, url string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(timeout(t), url)
	if err != nil {
		t.Fatalf("connect: %v", err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

// run runs SQL statements.
func run(t testing.TB, conn *pgx.Conn, sql string, args ...any) {
	t.Helper()
	if _, err := conn.Exec(timeout(t), sql, args...); err != nil {
		t.Fatalf("%.200s: %v", sql, err)
	}
}

// value returns the single value of a query.
func value[T any](t testing.TB, conn *pgx.Conn, sql string, args ...any) T {
	t.Helper()
	var v T
	if err := conn.QueryRow(timeout(t), sql, args...).Scan(&v); err != nil {
		t.Fatalf("%.200s: %v", sql, err)
	}
	return v
}

// newStore returns a prepared store on an empty database, and a connection to it.
func newStore(t testing.TB, change ...func(*Config)) (*Store, *pgx.Conn) {
	t.Helper()
	url := servers.Postgres(t)
	return prepare(t, url, change...), connect(t, url)
}

// explain returns the generic plan of a statement.
func explain(t testing.TB, conn *pgx.Conn, sql string, args int) string {
	t.Helper()
	nulls := strings.TrimSuffix(strings.Repeat("NULL,", args), ",")
	results, err := conn.PgConn().Exec(timeout(t), "PREPARE explained AS "+sql+"; EXPLAIN EXECUTE explained("+nulls+"); DEALLOCATE explained").ReadAll()
	if err != nil {
		t.Fatalf("explain %.60s: %v", sql, err)
	}
	var plan strings.Builder
	for _, r := range results {
		for _, row := range r.Rows {
			plan.Write(row[0])
			plan.WriteByte('\n')
		}
	}
	return plan.String()
}
