package servers

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

// Postgres returns the URL of an empty database for this test. The test's cleanup drops it.
// Cleanups that use the database must be registered after the call, so that they run first.
func Postgres(t testing.TB) string {
	t.Helper()
	return newDatabase(t, "")
}

// CopyPostgres returns the URL of a new database for this test, a copy of the one at url. url must come
// from [Postgres] and have no connections. Copying is faster than creating the same tables again.
func CopyPostgres(t testing.TB, url string) string {
	t.Helper()
	return newDatabase(t, " TEMPLATE "+databaseOf(url))
}

func newDatabase(t testing.TB, options string) string {
	t.Helper()
	base := os.Getenv("TEST_DATABASE_URL")
	if base == "" {
		s, err := sharedPostgres()
		if err != nil {
			t.Fatalf("this test needs PostgreSQL: %v", err)
		}
		base = s.URL()
	}
	name := fmt.Sprintf("catbird_test_%x", rand.Uint64())
	if err := execSQL(base, "CREATE DATABASE "+name+options); err != nil {
		t.Fatalf("this test needs PostgreSQL: %v", err)
	}
	t.Cleanup(func() {
		if err := execSQL(base, "DROP DATABASE "+name+" WITH (FORCE)"); err != nil {
			t.Errorf("drop the test's database: %v", err)
		}
	})
	return withDatabase(base, name)
}

// sharedPostgres starts the server that all tests of this process share. It stops when the process
// ends.
var sharedPostgres = sync.OnceValues(StartPostgres)

// execSQL runs a statement on a new connection.
func execSQL(base, sql string) error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, base)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, sql)
	return err
}

func databaseOf(base string) string {
	u, err := url.Parse(base)
	if err != nil {
		return ""
	}
	return u.Path[1:]
}

func withDatabase(base, name string) string {
	u, err := url.Parse(base)
	if err != nil { // pgx has just parsed it
		return base
	}
	u.Path = "/" + name
	return u.String()
}

// StartPostgres starts a PostgreSQL server with an empty database on a free port of the loopback
// interface, and waits until it accepts connections. The caller must close it.
func StartPostgres() (*Server, error) { return StartPostgresWith() }

// StartPostgresWith is [StartPostgres] with additional settings of the form "name=value".
func StartPostgresWith(settings ...string) (*Server, error) {
	return startPostgres(settings, "initdb", func(data string) []string {
		return []string{"-D", data, "-U", "catbird", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync", "--no-instructions"}
	})
}

// StartStandby starts a standby of the PostgreSQL server s. From then on, s
// acknowledges a commit only when the standby has stored it as well.
func (s *Server) StartStandby() (*Server, error) {
	standby, err := startPostgres(nil, "pg_basebackup", func(data string) []string {
		return []string{"-D", data, "-d", s.url, "--write-recovery-conf", "--checkpoint=fast", "--no-sync"}
	})
	if err != nil {
		return nil, err
	}
	for _, sql := range []string{"ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()"} {
		if err := execSQL(s.url, sql); err != nil {
			standby.Close()
			return nil, fmt.Errorf("making replication synchronous: %w", err)
		}
	}
	return standby, nil
}

// Promote makes a standby the primary server, and returns when it accepts writes. It does not use pg_promote, because
// the snapshot of that statement can keep the standby from replaying the rest of the log.
func (s *Server) Promote() error {
	promote := exec.Command(filepath.Join(filepath.Dir(s.program[0]), "pg_ctl"), "promote", "-D", filepath.Join(s.dir, "data"))
	s.account.apply(promote)
	promote.Dir = s.dir
	if out, err := promote.CombinedOutput(); err != nil {
		return fmt.Errorf("pg_ctl promote: %w\n%s", err, out)
	}
	return nil
}

// startPostgres runs program, such as initdb, to create a data directory, and starts a server on
// it.
func startPostgres(settings []string, program string, args func(data string) []string) (*Server, error) {
	bin, err := findPostgres()
	if err != nil {
		return nil, err
	}
	a, err := unprivilegedAccount()
	if err != nil {
		return nil, err
	}
	dir, err := createWorkDir("postgres", a)
	if err != nil {
		return nil, err
	}
	data := filepath.Join(dir, "data")
	create := exec.Command(filepath.Join(bin, program), args(data)...)
	a.apply(create)
	create.Dir = dir
	if out, err := create.CombinedOutput(); err != nil {
		_ = os.RemoveAll(dir)
		return nil, fmt.Errorf("%s: %w\n%s", program, err, tail(string(out), 2000))
	}
	host, port, err := FreeAddress()
	if err != nil {
		_ = os.RemoveAll(dir)
		return nil, err
	}
	s := &Server{
		name: "PostgreSQL", dir: dir, account: a,
		url: fmt.Sprintf("postgresql://catbird@%s:%s/postgres?sslmode=disable", host, port),
		program: []string{
			filepath.Join(bin, "postgres"), "-D", data,
			"-c", "listen_addresses=" + host, "-c", "port=" + port, "-c", "unix_socket_directories=",
			"-c", "max_connections=300", "-c", "max_wal_size=2GB",
		},
		stopSignal: "INT", // the fast shutdown: it does not wait for clients
		killSignal: syscall.SIGQUIT,
		ready:      pingPostgres,
	}
	for _, setting := range settings {
		s.program = append(s.program, "-c", setting)
	}
	if err := s.Start(); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func pingPostgres(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	return conn.Close(ctx)
}

// findPostgres returns the directory of initdb and postgres.
func findPostgres() (string, error) {
	var dirs []string
	if path, err := exec.LookPath("initdb"); err == nil {
		if real, err := filepath.EvalSymlinks(path); err == nil {
			dirs = append(dirs, filepath.Dir(real))
		}
	}
	for _, pattern := range []string{
		"/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin", "/usr/local/pgsql/bin",
		"/opt/homebrew/opt/postgresql*/bin", "/usr/local/opt/postgresql*/bin",
	} {
		found, _ := filepath.Glob(pattern)
		slices.Reverse(found) // the newest first
		dirs = append(dirs, found...)
	}
	for _, dir := range dirs {
		if isExecutable(filepath.Join(dir, "initdb")) && isExecutable(filepath.Join(dir, "postgres")) {
			return dir, nil
		}
	}
	return "", fmt.Errorf("set TEST_DATABASE_URL, or install the server (apt-get install postgresql)")
}

func isExecutable(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
}
