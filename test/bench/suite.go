package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/internal/workload"
	"catbird/test/harness"
	"catbird/test/servers"
)

// suite holds the state that benchmarks share: the options, the binaries, and a PostgreSQL server.
// It starts its own server unless TEST_DATABASE_URL is set.
type suite struct {
	options
	dir      string          // contains the binaries
	baseDir  string          // contains the binaries of the commit Base; "" if there is none
	postgres string          // the server's URL
	server   *servers.Server // nil if TEST_DATABASE_URL is set
}

// startSuite builds the binaries and starts PostgreSQL. The caller must close the suite.
func startSuite(ctx context.Context, o options) (*suite, error) {
	dir, err := os.MkdirTemp("", "catbird-bench-")
	if err != nil {
		return nil, err
	}
	s := &suite{options: o, dir: dir}
	if !brief { // or later runs would reuse its small databases
		s.postgres = os.Getenv("TEST_DATABASE_URL")
	}
	err = s.build(ctx, "", dir+"/", "catbird/cmd/...")
	if err == nil && o.Base != "" {
		s.baseDir = s.path("base")
		err = harness.BuildCommit(ctx, o.Base, s.baseDir)
	}
	if err != nil {
		return nil, errors.Join(err, s.close())
	}
	if s.postgres != "" {
		return s, nil
	}
	if s.server, err = servers.StartPostgres(); err != nil {
		return nil, errors.Join(fmt.Errorf("start PostgreSQL: %w", err), s.close())
	}
	s.postgres = s.server.URL()
	return s, nil
}

func (s *suite) close() error {
	if s.server != nil {
		s.server.Close()
	}
	return os.RemoveAll(s.dir)
}

const (
	// lastRelease is the commit of release 0.7.
	lastRelease = "81a34f25"
	// keptShare is how much of the baseline's speed a figure must keep.
	keptShare = .85
)

// baseline returns the commit to compare with, and the directory of its binaries: Base, or the last release.
func (s *suite) baseline(ctx context.Context) (commit, dir string, err error) {
	if s.baseDir != "" {
		return s.Base, s.baseDir, nil
	}
	dir = s.path("last-release")
	if _, err = os.Stat(dir); err != nil {
		err = harness.BuildCommit(ctx, lastRelease, dir)
	}
	return lastRelease, dir, err
}

func (s *suite) path(name string) string { return filepath.Join(s.dir, name) }

// build runs go build in dir, without cgo like make build, and writes the binaries to out.
func (s *suite) build(ctx context.Context, dir, out, packages string) error {
	_, err := commandOutput(ctx, dir, []string{"CGO_ENABLED=0"}, "go", "build", "-trimpath", "-tags=nomsgpack", "-o", out, packages)
	return err
}

// commandOutput runs a command in dir and returns its standard output.
func commandOutput(ctx context.Context, dir string, env []string, name string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w\n%s%s", filepath.Base(name), args[0], err, out, errs.Bytes())
	}
	return out, nil
}

// sendLoad describes a server and the messages that catbirdctl load sends to it.
type sendLoad struct {
	binaries               string   // directory of the binaries; "" for the current source
	settings               []string // "NAME=value" pairs that override the defaults; actors are on
	database               string   // URL; if empty, each run uses a new database
	conversations, members int
}

// runLoad runs the server and catbirdctl load as processes.
func (s *suite) runLoad(ctx context.Context, l sendLoad, d time.Duration) (out sample, err error) {
	url := l.database
	if url == "" {
		var drop func() error
		if url, drop, err = s.newDatabase(ctx, "bench"); err != nil {
			return out, err
		}
		defer func() { err = errors.Join(err, drop()) }()
	}
	node, stop, err := s.startServer(ctx, url, l.binaries, l.settings...)
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	return s.send(ctx, "http://"+node.ClientAddr(), l, d)
}

// startServer starts the catbird-server in dir on the database at url. An empty dir selects the
// build of the current source. The caller must call stop, which kills the server.
func (s *suite) startServer(ctx context.Context, url, dir string, settings ...string) (node *harness.Node, stop func() error, err error) {
	// Flush the data of earlier runs, so that writing it does not slow down this run.
	if err := execSQL(ctx, s.postgres, "CHECKPOINT"); err != nil {
		return nil, nil, err
	}
	const name = "bench"
	nodes := harness.NewCluster(harness.Config{Program: filepath.Join(cmp.Or(dir, s.dir), "catbird-server"), Env: []string{
		"DATABASE_URL=" + url, "ENABLE_ACTOR_SYSTEM=true", rateLimit(),
	}})
	node, err = nodes.Start(ctx, harness.NodeConfig{Name: name, Env: settings})
	return node, func() error {
		_, err := nodes.Kill(name)
		return err
	}, err
}

// send runs catbirdctl load, which also verifies that all messages are stored.
func (s *suite) send(ctx context.Context, url string, l sendLoad, d time.Duration) (sample, error) {
	text, err := commandOutput(ctx, "", []string{"JWT_SECRET=" + harness.Secret}, filepath.Join(cmp.Or(l.binaries, s.dir), "catbirdctl"),
		"load", "--json", "--url="+url, "--quiet",
		"--duration="+d.String(), "--clients=64", "--mix=sendMessage=1", "--size=1024", "--verify-timeout=1h",
		"--conversations="+strconv.Itoa(reduced(l.conversations)), "--members="+strconv.Itoa(reduced(l.members)))
	if err != nil {
		return sample{}, err
	}
	var r workload.Report
	if err := json.Unmarshal(text, &r); err != nil {
		return sample{}, fmt.Errorf("parse the report of catbirdctl load: %w", err)
	}
	out := sample{rate: r.Total.PerSecond, p99: r.Total.P99, errors: int(r.Total.Failed)}
	if len(r.Errors) > 0 {
		out.firstErr = r.Errors[0].Example
	}
	return out, nil
}

// newDatabase creates a database. The caller must call drop.
func (s *suite) newDatabase(ctx context.Context, name string) (url string, drop func() error, err error) {
	if err := execSQL(ctx, s.postgres, "CREATE DATABASE "+name); err != nil {
		return "", nil, err
	}
	url, err = s.databaseURL(name)
	return url, func() error {
		return execSQL(context.WithoutCancel(ctx), s.postgres, "DROP DATABASE "+name+" WITH (FORCE)")
	}, err
}

// databaseURL returns the URL of a database.
func (s *suite) databaseURL(name string) (string, error) {
	u, err := url.Parse(s.postgres)
	if err != nil {
		return "", fmt.Errorf("parse the URL of PostgreSQL: %w", err)
	}
	u.Path = "/" + name
	return u.String(), nil
}

// execSQL runs a statement on a new connection.
func execSQL(ctx context.Context, url, sql string, args ...any) error {
	db, err := pgx.Connect(ctx, url)
	if err != nil {
		return fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	defer db.Close(ctx)
	if _, err := db.Exec(ctx, sql, args...); err != nil {
		return fmt.Errorf("%.40s: %w", sql, err)
	}
	return nil
}
