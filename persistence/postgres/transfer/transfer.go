package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence/postgres"
	"catbird/persistence/sqlite"
)

// Errors of [Run]. It also returns [sqlite.ErrInUse].
var (
	// ErrTargetNotEmpty means that the target has data that no transfer wrote.
	ErrTargetNotEmpty = errors.New("the PostgreSQL database is not empty")
	// ErrSourceChanged means that the target has a partial or complete copy of other content.
	ErrSourceChanged = errors.New("the PostgreSQL database has a copy of another embedded database, or this one has changed since the transfer began")
	// ErrMismatch means that the verification failed. Nodes do not start on the target.
	ErrMismatch = errors.New("the copy differs from the embedded database")
)

// useNewDatabase is the cure for all of these errors.
const useNewDatabase = "create a new database and transfer to that one"

// Config configures a transfer. Dir and URL are required.
type Config struct {
	// Dir is the data directory of the embedded database.
	Dir string
	// URL is the connection string of PostgreSQL.
	URL string
	// BatchRows limits the rows in one transaction: 10,000 by default.
	BatchRows int
	// Progress may be nil. It is called often, never concurrently, and must return quickly.
	Progress func(Progress)
}

// Result describes a complete transfer.
type Result struct {
	// Rows is the number of rows in the source.
	Rows int64
	// Copied is the number of rows that this call wrote.
	Copied int64
	// AlreadyFinished is true if an earlier call had finished, so that this one changed nothing.
	AlreadyFinished bool
}

// run is the state of one call of Run.
type run struct {
	cfg      Config
	source   *sqlite.Export
	target   *pgx.Conn
	progress tracker
	sums     []checksum // of the source, in the order of tables
	result   Result
}

// Run copies the embedded database to PostgreSQL and verifies the copy. After an interruption,
// call it again with the same databases to continue.
func Run(ctx context.Context, cfg Config) (_ Result, err error) {
	cfg.BatchRows = cmp.Or(max(cfg.BatchRows, 0), 10_000)
	r := &run{cfg: cfg}
	if r.source, err = sqlite.OpenExport(ctx, cfg.Dir); errors.Is(err, sqlite.ErrInUse) {
		return Result{}, fmt.Errorf("%w: stop the node first", err)
	} else if err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, r.source.Close()) }()

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(stallTimeout, func() { cancel(fmt.Errorf("no progress for %v", stallTimeout)) })
	defer stall.Stop()
	r.progress = tracker{report: cfg.Progress, stall: stall}

	if r.target, err = connect(ctx, cfg.URL); err != nil {
		return Result{}, err
	}
	defer r.target.Close(ctx)
	if err = r.transfer(ctx); err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%w: run the transfer again to continue", context.Cause(ctx))
	}
	return r.result, err
}

func (r *run) transfer(ctx context.Context) error {
	earlier, err := r.inspectTarget(ctx)
	if err != nil {
		return err
	}
	if earlier == nil { // before reading, which takes long enough for a node to start
		if err := r.begin(ctx); err != nil {
			return err
		}
		earlier = &attempt{}
	}
	if err := r.eachTable(ctx, Reading, r.readTable); err != nil {
		return err
	}
	switch {
	case earlier.source == "":
		if err := r.recordSource(ctx); err != nil {
			return err
		}
	case earlier.source != fingerprint(r.sums):
		return fmt.Errorf("%w: %s", ErrSourceChanged, useNewDatabase)
	case earlier.finished:
		r.result.AlreadyFinished = true
		return nil
	}
	if err := r.eachTable(ctx, Copying, r.copyTable); err != nil {
		return err
	}
	if err := r.eachTable(ctx, Verifying, r.verifyTable); err != nil {
		return err
	}
	return r.finish(ctx)
}

// eachTable runs a step. f receives the index of a table.
func (r *run) eachTable(ctx context.Context, step Step, f func(context.Context, int) error) error {
	r.progress.startStep(step, r.result.Rows)
	for i, t := range tables {
		r.progress.startTable(t.name)
		if err := f(ctx, i); err != nil {
			return fmt.Errorf("%s %s: %w", step, t.name, err)
		}
	}
	r.progress.flush()
	return nil
}

func (r *run) readTable(ctx context.Context, i int) error {
	sum, err := r.checksumSource(ctx, tables[i])
	r.sums = append(r.sums, sum)
	r.result.Rows += sum.rows
	return err
}

func (r *run) migrateTarget(ctx context.Context) error {
	s, err := postgres.Open(ctx, postgres.Config{URL: r.cfg.URL, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	return errors.Join(s.Migrate(ctx), s.Close())
}

// verifyTable reads a table back from the target, and compares it with the source.
func (r *run) verifyTable(ctx context.Context, i int) error {
	var got checksum
	err := r.transaction(ctx, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, tables[i].targetSQL())
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			values, err := rows.Values()
			if err != nil {
				return err
			}
			if err := got.add(values); err != nil {
				return err
			}
			r.progress.advance(1)
		}
		return rows.Err()
	})
	if want := r.sums[i]; err == nil && got != want {
		return fmt.Errorf("%w (%d rows in PostgreSQL, %d in SQLite, different checksums): %s", ErrMismatch, got.rows, want.rows, useNewDatabase)
	}
	return err
}
