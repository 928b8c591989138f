package servers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// pgBouncerPassword is the password that PgBouncer requires if the database has none.
const pgBouncerPassword = "bouncer-password"

// PgBouncer starts a PgBouncer in front of the database at databaseURL, and returns the URL through
// which clients reach that database. settings are lines of pgbouncer.ini, such as
// "pool_mode = transaction"; without any, PgBouncer pools with its defaults. The test's cleanup
// stops it.
func PgBouncer(t testing.TB, databaseURL string, settings ...string) string {
	t.Helper()
	s, err := startPgBouncer(databaseURL, settings)
	if err != nil {
		t.Fatalf("this test needs PgBouncer: %v", err)
	}
	t.Cleanup(s.Close)
	return s.URL()
}

func startPgBouncer(databaseURL string, settings []string) (*Server, error) {
	program, err := pgBouncerProgram()
	if err != nil {
		return nil, err
	}
	target, err := url.Parse(databaseURL)
	if err != nil {
		return nil, err
	}
	a, err := unprivilegedAccount()
	if err != nil {
		return nil, err
	}
	host, port, err := FreeAddress()
	if err != nil {
		return nil, err
	}
	dir, err := createWorkDir("pgbouncer", a)
	if err != nil {
		return nil, err
	}
	password, ok := target.User.Password()
	if !ok {
		password = pgBouncerPassword
	}
	front := url.URL{
		Scheme: target.Scheme, User: url.UserPassword(target.User.Username(), password),
		Host: net.JoinHostPort(host, port), Path: target.Path, RawQuery: "sslmode=disable",
	}
	s := &Server{
		name: "PgBouncer", dir: dir, account: a, url: front.String(),
		program:    []string{program, "pgbouncer.ini"},
		stopSignal: "KILL", // it has nothing to save, and other signals wait for clients in some versions
		killSignal: syscall.SIGKILL,
		ready:      func(ctx context.Context, _ string) error { return pingPort(ctx, front.Host) },
	}
	if err = writePgBouncerFiles(dir, &front, target, settings); err == nil {
		err = s.Start()
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// writePgBouncerFiles configures a PgBouncer that listens at front and connects to target. The
// files are readable for the account that runs it; dir keeps other accounts out.
func writePgBouncerFiles(dir string, front, target *url.URL, settings []string) error {
	server := "host=" + target.Hostname()
	if target.Port() != "" {
		server += " port=" + target.Port()
	}
	ini := append([]string{
		"[databases]", target.Path[1:] + " = " + server,
		"[pgbouncer]", "listen_addr = " + front.Hostname(), "listen_port = " + front.Port(), "unix_socket_dir =", "auth_file = users",
	}, settings...)
	password, _ := front.User.Password()
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "pgbouncer.ini"), []byte(strings.Join(ini, "\n")+"\n"), 0o644),
		os.WriteFile(filepath.Join(dir, "users"), fmt.Appendf(nil, "%q %q\n", front.User.Username(), password), 0o644))
}

func pingPort(ctx context.Context, address string) error {
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}

// pgBouncerProgram returns the path of pgbouncer, and installs it if necessary.
var pgBouncerProgram = sync.OnceValues(func() (string, error) {
	if path, ok := findPgBouncer(); ok {
		return path, nil
	}
	missing := errors.New("install it (apt-get install pgbouncer)")
	if err := installPgBouncer(missing); err != nil {
		return "", err
	}
	if path, ok := findPgBouncer(); ok {
		return path, nil
	}
	return "", missing
})

func findPgBouncer() (path string, ok bool) {
	for _, name := range []string{"pgbouncer", "/usr/sbin/pgbouncer"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, true
		}
	}
	return "", false
}

// installPgBouncer installs Debian's package, then stops and disables the service that the package
// starts. The tests of several packages may call it at once.
func installPgBouncer(missing error) error {
	lock, err := os.OpenFile(filepath.Join(os.TempDir(), "catbird-install-pgbouncer.lock"), os.O_CREATE|os.O_RDONLY, 0o644)
	if err != nil {
		return fmt.Errorf("%w: %w", missing, err)
	}
	defer func() { _ = lock.Close() }()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("%w: %w", missing, err)
	}
	if _, ok := findPgBouncer(); ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*aptTimeout)
	defer cancel()
	if err := InstallPackages(ctx, os.Stderr, []string{"pgbouncer"}, missing); err != nil {
		return err
	}
	for _, command := range [][]string{{"invoke-rc.d", "pgbouncer", "stop"}, {"update-rc.d", "pgbouncer", "disable"}} {
		if out, err := exec.CommandContext(ctx, filepath.Join("/usr/sbin", command[0]), command[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, lastLine(out))
		}
	}
	return nil
}
