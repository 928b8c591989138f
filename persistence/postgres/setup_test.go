package postgres

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/test/servers"
	"catbird/test/tier"
)

func wantSetupError(t *testing.T, err error, cause, cure string) {
	t.Helper()
	var setup *SetupError
	if !errors.As(err, &setup) || !strings.Contains(setup.Cause, cause) || !strings.Contains(setup.Cure, cure) || strings.Contains(err.Error(), "\n") {
		t.Errorf("got %v, want a SetupError of one line with the cause %q and the cure %q", err, cause, cure)
	}
}

// logBuffer collects the log of a store.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) capture(c *Config) { c.Logger = slog.New(slog.NewTextHandler(l, nil)) }

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// newRole creates a role without privileges, and returns its name and the URL with which it connects.
func newRole(t *testing.T, url string) (name, roleURL string) {
	t.Helper()
	conn := connect(t, url)
	name = "role_" + strings.ReplaceAll(newID(), "-", "")
	run(t, conn, "CREATE ROLE "+name+" LOGIN PASSWORD 'secret'")
	t.Cleanup(func() { run(t, conn, "DROP OWNED BY "+name+"; DROP ROLE "+name) })
	return name, withParameters(url, "user="+name+"&password=secret")
}

func withParameters(url, parameters string) string {
	if strings.Contains(url, "?") {
		return url + "&" + parameters
	}
	return url + "?" + parameters
}

func TestRefusedConnection(t *testing.T) {
	url := servers.Postgres(t)
	for parameter, cure := range map[string]string{"dbname": "createdb", "user": "password", "timezone_abbreviations": "remove", "unknown": "remove"} {
		t.Run(parameter, func(t *testing.T) {
			s := openStore(t, withParameters(url, parameter+"=unknown"))
			wantSetupError(t, s.Prepare(timeout(t)), "unknown", cure)
			wantSetupError(t, s.PrepareReadOnly(timeout(t)), "unknown", cure)
		})
	}
}

func TestWrongPassword(t *testing.T) {
	tier.Long(t, "needs its own PostgreSQL server")
	server, err := servers.StartPostgres()
	if err != nil {
		t.Fatalf("this test needs PostgreSQL: %v", err)
	}
	t.Cleanup(server.Close)
	conn := connect(t, server.URL())
	run(t, conn, `ALTER ROLE catbird PASSWORD 'right'`)
	run(t, conn, `COPY (SELECT 'host all all 127.0.0.1/32 scram-sha-256') TO '`+value[string](t, conn, "SHOW hba_file")+`'`)
	loaded := value[time.Time](t, conn, "SELECT pg_conf_load_time()")
	run(t, conn, "SELECT pg_reload_conf()")
	awaitTrue(t, conn, "SELECT pg_conf_load_time() > $1", loaded)
	err = openStore(t, server.URL()+"&password=hunter2").Prepare(timeout(t))
	wantSetupError(t, err, "password authentication failed", "correct the user and the password")
	if strings.Contains(fmt.Sprint(err), "hunter2") {
		t.Errorf("the error contains the password: %v", err)
	}
	prepare(t, server.URL()+"&password=right")
}

// The manual's default privileges cover what a later migration creates.
func TestDefaultPrivileges(t *testing.T) {
	url := servers.Postgres(t)
	role, roleURL := newRole(t, url)
	run(t, connect(t, url), "ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO "+role+
		"; ALTER DEFAULT PRIVILEGES GRANT USAGE ON SEQUENCES TO "+role)
	prepare(t, url)
	s := prepare(t, roleURL)
	newConvo(t, s, "aa", "did:plc:alice")
	execute(t, s, "aa", "did:plc:alice", message("x"))
}

// Each step applies the fix that the previous error has suggested.
func TestMissingPrivileges(t *testing.T) {
	url := servers.Postgres(t)
	conn := connect(t, url)
	role, roleURL := newRole(t, url)
	try := func() error {
		s := openStore(t, roleURL)
		defer func() { _ = s.Close() }()
		return s.Prepare(timeout(t))
	}
	run(t, conn, "REVOKE ALL ON SCHEMA public FROM PUBLIC")
	wantSetupError(t, try(), "no schema", "CREATE SCHEMA")
	run(t, conn, "GRANT USAGE ON SCHEMA public TO "+role)
	wantSetupError(t, try(), "may not create tables", "GRANT CREATE ON SCHEMA public TO "+role)
	run(t, conn, "GRANT CREATE ON SCHEMA public TO "+role)
	run(t, conn, minimalLegacySchema)
	wantSetupError(t, try(), "must be owner of table conversations", "connect as the owner")

	prepare(t, url)
	run(t, conn, "REVOKE CREATE ON SCHEMA public FROM "+role)
	run(t, conn, "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO "+role+"; REVOKE DELETE ON messages FROM "+role)
	wantSetupError(t, try(), "catbird_key_packages_id_seq, messages", "USAGE on the sequences")
	run(t, conn, "GRANT DELETE ON messages TO "+role+"; GRANT USAGE ON ALL SEQUENCES IN SCHEMA public TO "+role)
	s := prepare(t, roleURL)
	newConvo(t, s, "aa", "did:plc:alice")
	execute(t, s, "aa", "did:plc:alice", message("x"))

	// The role cannot terminate the connections of a node that uses another role.
	var log logBuffer
	observer := prepare(t, roleURL, log.capture)
	if ended, err := observer.EndStalledSession(timeout(t), session(t, prepare(t, url)), 0); !ended || err != nil {
		t.Fatalf("end a session: got %v, %v; want true", ended, err)
	}
	if !strings.Contains(log.String(), "same role") {
		t.Errorf("the log does not report connections that stay open: %s", &log)
	}
}

func TestForeignTablesAreNotTouched(t *testing.T) {
	url := servers.Postgres(t)
	conn := connect(t, url)
	const catalogSQL = `SELECT string_agg(c.relname || '.' || a.attname, ' ' ORDER BY c.relname, a.attnum) || (SELECT count(*) FROM pg_trigger WHERE tgrelid = min(c.oid))
		FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid WHERE c.relnamespace = 'public'::regnamespace`
	for _, table := range []string{"welcome_messages", "messages", "members", "conversations"} {
		run(t, conn, "CREATE TABLE "+table+" (id serial, body text)")
		before := value[string](t, conn, catalogSQL)
		wantSetupError(t, openStore(t, url).Prepare(timeout(t)), "public."+table+" belongs to another application", "schema of its own")
		if after := value[string](t, conn, catalogSQL); after != before {
			t.Fatalf("with a foreign table %s, the schema became %s; was %s", table, after, before)
		}
	}

	run(t, conn, "CREATE TABLE key_packages (id serial, body text)")
	before := value[string](t, conn, catalogSQL)
	role, roleURL := newRole(t, url)
	run(t, conn, "CREATE SCHEMA AUTHORIZATION "+role)
	s := prepare(t, roleURL)
	newConvo(t, s, "aa", "did:plc:alice")
	execute(t, s, "aa", "did:plc:alice", message("x"))
	if after := value[string](t, conn, catalogSQL); after != before {
		t.Errorf("with a schema of its own, the schema public became %s; was %s", after, before)
	}
}

func TestForeignTypes(t *testing.T) {
	url := servers.Postgres(t)
	conn := connect(t, url)
	for _, definition := range []string{"TYPE messages AS ENUM ('a')", "DOMAIN messages AS text", "TYPE messages AS (id int)"} {
		run(t, conn, "CREATE "+definition)
		wantSetupError(t, openStore(t, url).Prepare(timeout(t)), "type public.messages belongs to another application", "schema of its own")
		if n := value[int](t, conn, "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'"); n != 0 {
			t.Fatalf("%s: %d tables were created, want none", definition, n)
		}
		run(t, conn, "DROP TYPE messages")
	}
}

func TestServerWithoutTLS(t *testing.T) {
	url := servers.Postgres(t)
	withMode := func(mode string) string { return strings.Replace(url, "sslmode=disable", "sslmode="+mode, 1) }
	s := openStore(t, withMode("require"))
	wantSetupError(t, s.Prepare(timeout(t)), "requires TLS", "sslmode=disable")
	wantSetupError(t, s.PrepareReadOnly(timeout(t)), "requires TLS", "sslmode=disable")
	// With sslmode=prefer, the server's refusal of a connection without TLS must not be reported as the cause.
	wantSetupError(t, openStore(t, withMode("prefer")+"&dbname=unknown").Prepare(timeout(t)), "unknown", "createdb")
}

func TestKeywordConnectionString(t *testing.T) {
	c, err := pgx.ParseConfig(servers.Postgres(t))
	if err != nil {
		t.Fatal(err)
	}
	s := openStore(t, fmt.Sprintf("host=%s port=%d user=%s password='%s' dbname = %s application_name='chat eu'", c.Host, c.Port, c.User, c.Password, c.Database))
	if got := value[string](t, acquireConn(t, s).Conn(), "SHOW application_name"); !strings.HasPrefix(got, "chat eu-") {
		t.Errorf("application_name is %q, want that of the connection string", got)
	}
}

func TestInvalidConnectionStringHidesThePassword(t *testing.T) {
	for url, want := range map[string]string{
		"host=127.0.0.1 password = hunter2 port=none":          "invalid port",
		`host=127.0.0.1 password='it\'s hunter2' sslmode=none`: "sslmode",
		"host=127.0.0.1 password=my hunter2 dbname=x":          "single quotes",
		"host=127.0.0.1 password='my hunter2":                  "single quotes",
		"host=127.0.0.1 password = hunter2 pool_max_conns=x":   "pool_max_conns",
		"postgresql://me:hunter2%zz@127.0.0.1/x":               "percent-encoded",
		"postgresql://me:hunter2/x@127.0.0.1/x":                "",
	} {
		_, err := Open(t.Context(), Config{URL: url})
		if err == nil || strings.Contains(err.Error(), "hunter2") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q and without the password", url, err, want)
		}
	}
}
