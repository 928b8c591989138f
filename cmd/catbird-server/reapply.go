package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"catbird/internal/ctxwait"
	"catbird/internal/printable"
	"catbird/persistence"
	"catbird/router/moderation"
	"catbird/server/config"
	"catbird/server/decisions"
)

type reapplyCmd struct {
	databaseFlags `embed:""`
	Yes           bool          `name:"yes" help:"Repeat the bans and erasures, which cannot be undone. Without it, the command only lists them."`
	Source        config.Secret `arg:"" help:"A record, a directory of records, a data directory, a backup, or the postgresql:// URL of the previous database."`
}

// Run repeats the bans and erasures that the database lacks.
func (c *reapplyCmd) Run(ctx context.Context, s streams) error {
	found, err := readDecisions(ctx, c.Source)
	if err != nil {
		return fmt.Errorf("read the bans and erasures: %w", err)
	}
	cfg, err := new(bucketFlags).settings(c.DataDir, c.URL)
	if err != nil {
		return err
	}
	return withDatabase(ctx, cfg, true, func(db persistence.Store) error {
		lost, err := found.Lost(ctx, db)
		if err != nil {
			return err
		}
		for _, d := range lost {
			if c.Yes {
				if err := db.ApplyDecision(ctx, d); err != nil {
					return err
				}
			}
			fmt.Fprintln(printable.NewWriter(s.out), d.At.Format(time.RFC3339), d.Action, d.Account)
		}
		if c.Yes && len(lost) > 0 && !cfg.Embedded() {
			if err := awaitNodes(ctx, db); err != nil {
				return err
			}
		}
		if c.Yes {
			fmt.Fprintf(s.out, "Repeated %d of %d bans and erasures. The database had the others.\n", len(lost), len(found))
		} else {
			fmt.Fprintf(s.out, "The database lacks %d of %d bans and erasures. Add --yes to repeat them.\n", len(lost), len(found))
		}
		return nil
	})
}

// awaitNodes waits until running nodes have read the decisions again.
func awaitNodes(ctx context.Context, db persistence.Store) error {
	sessions, err := db.LiveSessions(ctx)
	if len(sessions) > 0 && !ctxwait.Sleep(ctx, moderation.Interval+time.Second) {
		return context.Cause(ctx)
	}
	return err
}

func readDecisions(ctx context.Context, source config.Secret) (found decisions.Set, err error) {
	path := source.Reveal()
	if config.IsConnectionString(source) {
		cfg, err := new(bucketFlags).settings("", source)
		if err != nil {
			return nil, err
		}
		err = withDatabase(ctx, cfg, false, func(db persistence.Store) (err error) {
			found, err = decisions.List(ctx, db)
			return err
		})
		return found, err
	}
	later := newSalvage()
	defer later.close()
	err = later.add(ctx, path)
	later.decisions.Merge(later.doubtful) // doubtful decisions are safe to add, because the operator sees the list first
	if info, failure := os.Stat(path); failure != nil || !info.IsDir() {
		return later.decisions, err
	}
	if errors.Is(err, fs.ErrNotExist) { // a node creates its record with the first decision
		err = nil
	}
	return later.decisions, err
}
