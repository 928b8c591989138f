package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"catbird/persistence/postgres/transfer"
	"catbird/server/config"
)

// progressInterval is the least time between two lines about the same step.
const progressInterval = time.Second

type transferCmd struct {
	embeddedFlags `embed:""`
	URL           config.Secret `name:"database-url" env:"DATABASE_URL" help:"The PostgreSQL database to copy to: postgresql://…"`
}

// Run copies the embedded database to PostgreSQL.
func (c *transferCmd) Run(ctx context.Context, s streams) error {
	if c.URL == "" {
		return &usageError{errors.New("DATABASE_URL: must name the PostgreSQL database to copy to")}
	}
	printer := progressPrinter{out: s.err}
	result, err := transfer.Run(ctx, transfer.Config{Dir: c.DataDir, URL: c.URL.Reveal(), Progress: printer.print})
	if err != nil {
		return err
	}
	switch {
	case result.AlreadyFinished:
		fmt.Fprintln(s.out, "An earlier transfer of this database has finished. Nothing was changed.")
	case result.Copied < result.Rows:
		fmt.Fprintf(s.out, "Copied the remaining %d rows, and verified all %d.\n", result.Copied, result.Rows)
	default:
		fmt.Fprintf(s.out, "Copied and verified %d rows.\n", result.Rows)
	}
	_, err = fmt.Fprintln(s.out, "Set DATABASE_URL for the node, and start it.")
	return err
}

// progressPrinter prints a line when a step begins, and then at intervals.
type progressPrinter struct {
	out     io.Writer
	step    transfer.Step
	printed time.Time
}

func (p *progressPrinter) print(now transfer.Progress) {
	if now.Step == p.step && time.Since(p.printed) < progressInterval {
		return
	}
	p.step, p.printed = now.Step, time.Now()
	if now.Total == 0 {
		fmt.Fprintf(p.out, "%s: %d rows (%s)\n", now.Step, now.Rows, now.Table)
		return
	}
	fmt.Fprintf(p.out, "%s: %d of %d rows, %d%% (%s)\n", now.Step, now.Rows, now.Total, 100*now.Rows/now.Total, now.Table)
}
