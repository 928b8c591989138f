package main

import (
	"context"
	"time"

	"catbird/router/admin"
	"catbird/server/telemetry"
)

type logLevelCmd struct {
	Level string        `arg:"" optional:"" help:"A value of LOG_LEVEL, such as info,router=debug, or reset for the configured level."`
	For   time.Duration `name:"for" default:"15m" help:"When the configured level returns, at most 24h."`
	nodeChoice
}

// Run shows or changes the log levels.
func (c *logLevelCmd) Run(ctx context.Context, t *tool) error {
	level := c.Level
	if level == "reset" {
		level = ""
	}
	if _, err := telemetry.ParseLevels(level); err != nil {
		return err
	}
	if err := checkDuration("--for", c.For, time.Second, admin.MaxOverride); err != nil {
		return err
	}
	results, err := onNodes(ctx, t, c.nodeChoice, t.timeoutOr(requestTimeout), func(_ admin.Member, node *admin.Client) (admin.LogLevel, error) {
		if c.Level == "" {
			return node.LogLevel(ctx)
		}
		return node.SetLogLevel(ctx, level, c.For)
	})
	if err != nil {
		return err
	}
	return writeResults(t, results, func(out table, answered []nodeResult[admin.LogLevel]) {
		out.row("NODE", "LEVEL", "UNTIL", "CONFIGURED")
		for _, r := range answered {
			out.row(r.Node, r.Value.Level, formatTime(r.Value.Until), r.Value.Configured)
		}
	})
}
