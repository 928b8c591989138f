package servers

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"go.uber.org/goleak"

	"catbird/test/tier"
)

func TestMain(m *testing.M) {
	tier.MorePackage()
	goleak.VerifyTestMain(m)
}

func connect(t *testing.T, url string) *pgx.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		t.Fatalf("connect: %v", err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

func mustExec(t *testing.T, conn *pgx.Conn, sql string) {
	t.Helper()
	if _, err := conn.Exec(context.Background(), sql); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
}

func TestDatabasesAreSeparate(t *testing.T) {
	a, b := Postgres(t), Postgres(t)
	mustExec(t, connect(t, a), "CREATE TABLE only_here ()")
	mustExec(t, connect(t, b), "CREATE TABLE only_here ()")

	original := Postgres(t)
	conn := connect(t, original)
	mustExec(t, conn, "CREATE TABLE copied ()")
	conn.Close(context.Background())
	mustExec(t, connect(t, CopyPostgres(t, original)), "SELECT FROM copied")
}

func TestServerKeepsData(t *testing.T) {
	s, err := StartPostgres()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	conn := connect(t, s.URL())
	mustExec(t, conn, "CREATE TABLE kept AS SELECT 1")

	if err := s.Freeze(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	if err := conn.Ping(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("ping of a frozen server = %v, want a timeout", err)
	}
	if err := s.Thaw(); err != nil {
		t.Fatal(err)
	}
	mustExec(t, connect(t, s.URL()), "SELECT * FROM kept")

	s.Kill()
	if _, err := pgx.Connect(context.Background(), s.URL()); err == nil {
		t.Fatal("a killed server responds")
	}
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	mustExec(t, connect(t, s.URL()), "SELECT * FROM kept")
	if err := s.Restart(); err != nil {
		t.Fatal(err)
	}
	mustExec(t, connect(t, s.URL()), "SELECT * FROM kept")
	if err := s.Freeze(); err != nil {
		t.Fatal(err)
	}
	s.Close() // also works for a frozen server
	if _, err := os.Stat(s.dir); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("the data was not removed: %v", err)
	}
}

func TestRedisRespondsAfterKill(t *testing.T) {
	if err := pingRedis(context.Background(), Redis(t)); err != nil && os.Getenv("TEST_REDIS_URL") == "" {
		t.Fatal(err)
	}
	s, err := StartRedis()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	s.Kill()
	if err := pingRedis(context.Background(), s.URL()); err == nil {
		t.Fatal("a killed server responds")
	}
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	if err := pingRedis(context.Background(), s.URL()); err != nil {
		t.Fatal(err)
	}
}

// The rest of the log removes rows that a statement on the standby could still see.
func TestPromoteStandbyThatIsBehind(t *testing.T) {
	primary, err := StartPostgres()
	if err != nil {
		t.Fatal(err)
	}
	defer primary.Close()
	writer := connect(t, primary.URL())
	mustExec(t, writer, "CREATE TABLE gone AS SELECT generate_series(1, 100)")
	standby, err := primary.StartStandby()
	if err != nil {
		t.Fatal(err)
	}
	defer standby.Close()
	reader := connect(t, standby.URL())
	mustExec(t, reader, "SELECT pg_wal_replay_pause()")
	for _, sql := range []string{awaitStandbySQL, "DELETE FROM gone", "VACUUM gone", "INSERT INTO gone VALUES (1)"} {
		mustExec(t, writer, sql)
	}

	if err := standby.Promote(); err != nil {
		t.Fatal(err)
	}
	mustExec(t, reader, "INSERT INTO gone VALUES (2)")
}
