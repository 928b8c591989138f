package servers

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Redis returns the URL of a Redis server that tests share. Tests must use different keys and must not
// flush it. A test that needs its own server starts one with [StartRedis].
func Redis(t testing.TB) string {
	t.Helper()
	if url := os.Getenv("TEST_REDIS_URL"); url != "" {
		return url
	}
	s, err := sharedRedis()
	if err != nil {
		t.Fatalf("this test needs Redis: %v", err)
	}
	return s.URL()
}

// sharedRedis starts the server that all tests of this process share. It stops when the process ends.
var sharedRedis = sync.OnceValues(StartRedis)

// StartRedis starts a Redis server on a free port of the loopback interface and waits until it
// responds. It does not write to disk, so it is empty after a restart. The caller must close it.
func StartRedis() (*Server, error) { return StartRedisWith() }

// StartRedisWith is [StartRedis] with more arguments for redis-server.
func StartRedisWith(args ...string) (*Server, error) {
	program, err := exec.LookPath("redis-server")
	if err != nil {
		return nil, fmt.Errorf("set TEST_REDIS_URL, or install the server (apt-get install redis-server)")
	}
	dir, err := createWorkDir("redis", nil)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "redis.conf") // a Sentinel stores its state there
	host, port, err := FreeAddress()
	if err = errors.Join(err, os.WriteFile(file, nil, 0o600)); err != nil {
		_ = os.RemoveAll(dir)
		return nil, err
	}
	s := &Server{
		name: "Redis", dir: dir, url: "redis://" + net.JoinHostPort(host, port) + "/0",
		program:    append([]string{program, file, "--bind", host, "--port", port, "--save", "", "--appendonly", "no", "--dir", dir}, args...),
		stopSignal: "TERM",
		killSignal: syscall.SIGKILL,
		ready:      pingRedis,
	}
	if err := s.Start(); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func pingRedis(ctx context.Context, url string) error {
	address := strings.TrimSuffix(strings.TrimPrefix(url, "redis://"), "/0")
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	if _, err := fmt.Fprint(conn, "PING\r\n"); err != nil {
		return err
	}
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return err
	}
	if !strings.HasPrefix(line, "+PONG") && !strings.HasPrefix(line, "-NOAUTH") {
		return fmt.Errorf("unexpected response %q", line)
	}
	return nil
}
