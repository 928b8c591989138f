package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/alecthomas/kong"

	"catbird/clients/web"
	"catbird/internal/backlog"
	"catbird/server"
	"catbird/server/config"
	"catbird/server/crashes"
	"catbird/server/telemetry"
)

type serveCmd struct {
	config.Config `embed:""`
	CheckSettings bool `name:"check-settings" help:"Only check the settings, and exit. This needs no database and changes nothing."`
}

// Run serves until ctx is canceled, and then shuts down gracefully.
func (c *serveCmd) Run(ctx context.Context, s streams, command *kong.Context) error {
	if err := config.CheckEnvironment(); err != nil {
		return &usageError{err}
	}
	restored, err := applyRecordedAccess(&c.Config)
	if err != nil {
		return err
	}
	if err := prepareConfig(&c.Config); err != nil || c.CheckSettings {
		return err
	}
	log, err := loggerOf(s, command, c.Log)
	if err != nil {
		return err
	}
	defer ignoreHangups(log)()
	if _, err := memlimit.Set(memlimit.WithProvider(memoryLimit), memlimit.WithRatio(1)); err != nil {
		return &usageError{err}
	}
	node, err := server.New(ctx, server.Options{Config: c.Config, Logger: log, App: web.App(), CPUBacklog: new(backlog.CPU).Age})
	if err != nil {
		return err
	}
	recordAccess(&c.Config, restored, log.With("component", "app"))
	ballast := make([]byte, min(gcBallast, debug.SetMemoryLimit(-1)/8))
	defer runtime.KeepAlive(ballast)
	stopped := crashes.Record(c.Database.DataDir, node.Ready())
	err = node.Run(ctx)
	stopped(ctx.Err() != nil)
	return err
}

// memoryLimit returns the default of GOMEMLIMIT: 90% of the cgroup's memory, or else of the machine's. The rest is for
// what the Go runtime does not count, such as the program's code and SQLite's copies of large messages.
func memoryLimit() (uint64, error) {
	const minRest = 96 << 20
	total, err := memlimit.ApplyFallback(memlimit.FromCgroup, memlimit.FromSystem)()
	return total - min(max(total/10, minRest), total/2), err
}

// gcBallast is the size of an allocation that makes garbage collection less frequent. The collector
// runs each time the heap has doubled, so a heap of a few MiB would be collected many times per
// second under load. The ballast is never written to and occupies only address space. It counts
// toward GOMEMLIMIT, so Run caps it at an eighth of that limit.
const gcBallast = 128 << 20

// prepareConfig completes and checks the settings.
func prepareConfig(c *config.Config) error {
	if err := c.Complete(); err != nil {
		return &usageError{err}
	}
	if err := c.Check(); err != nil {
		return &usageError{err}
	}
	return nil
}

// loggerOf returns the logger of a command. Without LOG_LEVEL, it has the level of the legacy server's RUST_LOG.
func loggerOf(s streams, command *kong.Context, c config.Log) (*slog.Logger, error) {
	filter := os.Getenv("RUST_LOG")
	if filter == "" || isGiven(command, "log-level") {
		return newLogger(s, c)
	}
	c.Level = telemetry.LevelsOfRustLog(filter)
	log, err := newLogger(s, c)
	if err == nil && c.Level == "" {
		log.With("component", "app").Warn("RUST_LOG has no level for this server: set LOG_LEVEL")
	}
	return log, err
}

func newLogger(s streams, c config.Log) (*slog.Logger, error) {
	levels, err := telemetry.ParseLevels(c.Level)
	if err != nil {
		return nil, &usageError{fmt.Errorf("LOG_LEVEL: %w", err)}
	}
	return telemetry.NewLogger(s.err, levels, c.Format), nil
}

type migrateCmd struct {
	config.Database `embed:"" group:"Database"`
	config.Log      `embed:"" group:"Logs"`
	Timeout         time.Duration `name:"timeout" default:"10m" help:"Time limit for reaching the database and migrating it."`
}

// Run migrates the database.
func (c *migrateCmd) Run(ctx context.Context, s streams, command *kong.Context) error {
	all := config.Default()
	all.Database, all.Log = c.Database, c.Log
	if err := all.CheckDatabase(); err != nil {
		return &usageError{err}
	}
	log, err := loggerOf(s, command, c.Log)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	return server.Migrate(ctx, &all, log)
}
