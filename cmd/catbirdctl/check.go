package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"catbird/persistence"
	"catbird/router/admin"
	"catbird/server"
	"catbird/server/config"
)

// errFound makes the exit code exitFound. The command has already printed the reason.
var errFound = errors.New("a check failed")

type checkCmd struct {
	Database config.Secret `name:"database" env:"DATABASE_URL" help:"Check this database directly: postgresql://… or the directory of an embedded database whose node is stopped. If empty, the node checks its own."`
	Since    string        `name:"since" help:"Check only data of the last hours or days, such as 48h or 7d. If not given, check all data."`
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
		return errFound
	}
	return nil
}

// database is the part of persistence.Store that the tool uses.
type database interface {
	Overview(ctx context.Context, convo string) (persistence.Overview, error)
	Integrity(ctx context.Context, since time.Time) (persistence.Integrity, error)
}

// withDatabase opens a database without migrating it, and calls f. where is a URL or a
// directory; timeout bounds the call.
func withDatabase(ctx context.Context, timeout time.Duration, where config.Secret, f func(context.Context, database) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cfg := config.Default()
	if strings.Contains(where.Reveal(), "://") {
		cfg.Database.URL, cfg.Database.MaxConnections = where, 4
	} else {
		cfg.Database.DataDir = where.Reveal()
	}
	if err := cfg.CheckDatabase(); err != nil {
		return err
	}
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	db, err := server.OpenExisting(ctx, &cfg, log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	return f(ctx, db)
}
