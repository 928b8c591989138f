package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"catbird/internal/printable"
	"catbird/persistence"
	"catbird/router/admin"
	"catbird/server"
	"catbird/server/config"
)

// errCheckFailed results in the exit code exitCheckFailed. The command has already printed the
// reason.
var errCheckFailed = errors.New("a check failed")

type checkCmd struct {
	Database config.Secret `name:"database" env:"DATABASE_URL" help:"Check this database directly: postgresql://…, host=… dbname=… or the directory of an embedded database whose node is stopped. If empty, a running node does the check."`
	Since    string        `name:"since" help:"Check only data newer than this, such as 48h or 7d. By default, check all data."`
}

// Run checks the data.
func (c *checkCmd) Run(ctx context.Context, t *tool) error {
	since, err := admin.ParseSince(c.Since, time.Now())
	if err != nil {
		return fmt.Errorf("--since: %w", err)
	}
	var found persistence.Integrity
	if c.Database != "" {
		err = withDatabase(ctx, t.timeoutOr(checkTimeout), c.Database, func(ctx context.Context, db database) (err error) {
			found, err = db.Integrity(ctx, since)
			return err
		})
	} else {
		var node *admin.Client
		if node, err = t.connect(ctx, t.timeoutOr(checkTimeout)); err == nil {
			found, err = node.Integrity(ctx, c.Since)
		}
	}
	if err != nil {
		return err
	}
	if err := write(t, found, writeIntegrity); err != nil {
		return err
	}
	if !found.Clean() {
		return errCheckFailed
	}
	return nil
}

// database is the part of persistence.Store that the tool uses.
type database interface {
	Overview(ctx context.Context, convo string) (persistence.Overview, error)
	Integrity(ctx context.Context, since time.Time) (persistence.Integrity, error)
}

// withDatabase opens a database without migrating it, and calls f. location is a connection
// string or a directory. timeout limits the whole call.
func withDatabase(ctx context.Context, timeout time.Duration, location config.Secret, f func(context.Context, database) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cfg := config.Default()
	if isConnectionString(location.Reveal()) {
		cfg.Database.URL, cfg.Database.MaxConnections = location, 4
	} else {
		cfg.Database.DataDir = location.Reveal()
	}
	if err := cfg.CheckDatabase(); err != nil {
		return err
	}
	log := slog.New(slog.NewTextHandler(printable.NewWriter(os.Stderr), &slog.HandlerOptions{Level: slog.LevelWarn}))
	db, err := server.OpenExisting(ctx, &cfg, log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	return f(ctx, db)
}

// isConnectionString reports whether location is a URL or key=value pairs, and not a directory.
func isConnectionString(location string) bool {
	if strings.Contains(location, "://") {
		return true
	}
	_, err := os.Stat(location)
	return err != nil && strings.Contains(location, "=")
}
