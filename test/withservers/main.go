// Command withservers runs a command with PostgreSQL and Redis. It starts both for the duration of
// the command and sets TEST_DATABASE_URL and TEST_REDIS_URL, unless they are already set. When run
// as root on Debian, it installs missing packages, including the C compiler for the race detector.
// It exits with the command's exit code, or with 1 if a server cannot be started.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"catbird/test/servers"
)

func main() { os.Exit(run(os.Args[1:])) }

func run(args []string) int {
	if len(args) > 0 && args[0] == "--" {
		args = args[1:]
	}
	if len(args) == 0 {
		fmt.Fprintln(os.Stderr, "usage: withservers [--] command [argument ...]")
		return 2
	}
	// Ctrl-C also reaches the command. The servers stop after it has exited.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	env, closeAll, err := startServers(ctx)
	defer closeAll()
	if err != nil {
		fmt.Fprintln(os.Stderr, "withservers:", err)
		return 1
	}
	return runCommand(args, env)
}

// service is a server that tests need.
type service struct {
	variable string   // environment variable for the server's URL
	packages []string // Debian packages
	start    func() (*servers.Server, error)
}

var services = []service{
	{"TEST_DATABASE_URL", []string{"postgresql"}, startPostgres},
	{"TEST_REDIS_URL", []string{"redis-server"}, servers.StartRedis},
}

// startPostgres starts the server that tests share. It need not survive a power failure: tests
// that crash PostgreSQL, and benchmarks, start their own with the default settings.
func startPostgres() (*servers.Server, error) {
	return servers.StartPostgresWith("fsync=off", "full_page_writes=off", "wal_init_zero=off", "wal_level=minimal", "max_wal_senders=0")
}

// startServers starts each server whose variable is not set, and returns the variables with their
// URLs. The caller must call closeAll, even after an error.
func startServers(ctx context.Context) (env []string, closeAll func(), err error) {
	var started []*servers.Server
	closeAll = func() {
		for _, s := range started {
			s.Close()
		}
	}
	var missing []string
	if _, err := exec.LookPath("gcc"); err != nil && os.Getenv("CC") == "" {
		missing = append(missing, "gcc", "libc6-dev")
	}
	if err := servers.InstallPackages(ctx, prefixWriter{}, missing, errors.New("the race detector needs a C compiler (apt-get install gcc libc6-dev)")); err != nil {
		return nil, closeAll, err
	}
	for _, s := range services {
		if os.Getenv(s.variable) != "" {
			continue
		}
		server, err := s.start()
		if err != nil {
			if err := servers.InstallPackages(ctx, prefixWriter{}, s.packages, err); err != nil {
				return nil, closeAll, err
			}
			if server, err = s.start(); err != nil {
				return nil, closeAll, err
			}
		}
		started = append(started, server)
		env = append(env, s.variable+"="+server.URL())
	}
	return env, closeAll, nil
}

// prefixWriter writes to standard error, with the name of this command as a prefix.
type prefixWriter struct{}

func (prefixWriter) Write(p []byte) (int, error) {
	_, err := fmt.Fprintf(os.Stderr, "withservers: %s", p)
	return len(p), err
}

func runCommand(args, env []string) int {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), env...)
	err := cmd.Run()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit) && exit.ExitCode() > 0:
		return exit.ExitCode()
	default:
		fmt.Fprintln(os.Stderr, "withservers:", err)
		return 1
	}
}
