package erasure

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// DefaultLease is how long other nodes leave an erasure to a node that has stopped working on it.
	DefaultLease = time.Minute
	// stepTimeout is shorter than the lease, so that a step ends before another node can take over.
	stepTimeout = 45 * time.Second
	// stepsPerTurn keeps a large account from delaying the others.
	stepsPerTurn = 200
	pollInterval = time.Minute
	// The numbers of conversations and of rows that one step handles.
	convoBatch = 50
	rowBatch   = 1000
)

// Dispatcher carries out a change where its conversation is processed.
type Dispatcher interface {
	Execute(ctx context.Context, r *conversation.Request) (conversation.Result, error)
}

// Config configures an [Eraser]. All fields are required.
type Config struct {
	// Store must publish its changes, so that subscriptions end and members are notified.
	Store      persistence.Store
	Dispatcher Dispatcher
	Lease      time.Duration
	// Retention is how long former members can read a conversation that everybody has left. 0 means forever.
	Retention time.Duration
	// Released is called when files may have expired, with the account that was erased or "".
	Released func(ctx context.Context, account string)
	// Failed is called for each failure of background work.
	Failed func()
	Logger *slog.Logger
}

// Eraser carries out erasures. Every node runs one.
type Eraser struct {
	cfg     Config
	wakeups chan struct{}
}

// New returns an Eraser.
func New(cfg Config) *Eraser { return &Eraser{cfg: cfg, wakeups: make(chan struct{}, 1)} }

// Wake makes Run look for erasures soon. It does not block.
func (e *Eraser) Wake() {
	select {
	case e.wakeups <- struct{}{}:
	default:
	}
}

// Run carries out erasures until ctx is done.
func (e *Eraser) Run(ctx context.Context) {
	for ctx.Err() == nil {
		found, err := e.Work(ctx, stepsPerTurn)
		e.report(ctx, "account", err)
		if found {
			continue
		}
		select {
		case <-ctx.Done():
		case <-e.wakeups:
		case <-time.After(pollInterval):
		}
	}
}

// Work takes one erasure through at most the given number of steps, and reports whether there was one.
// After an error, that erasure waits for its lease to expire.
func (e *Eraser) Work(ctx context.Context, steps int) (found bool, err error) {
	take, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	job, err := e.cfg.Store.TakeErasure(take, rand.Text(), e.cfg.Lease)
	if err != nil || job == nil {
		return false, err
	}
	for held := true; held && steps > 0; steps-- {
		lease := e.cfg.Lease
		if steps == 1 {
			lease = 0
		}
		saved := *job
		if held, err = e.advance(ctx, job, lease); err != nil {
			e.handOver(ctx, saved)
			return true, fmt.Errorf("step %q: %w", job.Step, err)
		}
	}
	return true, nil
}

// handOver ends the reservation if the node is stopping, because the account is locked out until the erasure is finished.
func (e *Eraser) handOver(ctx context.Context, job persistence.Erasure) {
	if ctx.Err() == nil {
		return
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_, _ = e.cfg.Store.SaveErasure(last, job, 0) // or the reservation expires
}

// advance carries out one step and saves the progress. held is false if this node has no more to do.
func (e *Eraser) advance(ctx context.Context, job *persistence.Erasure, lease time.Duration) (held bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	finished, err := e.step(ctx, job)
	switch {
	case err != nil:
		return false, err
	case !finished:
		return e.cfg.Store.SaveErasure(ctx, *job, lease)
	}
	if err := e.cfg.Store.FinishErasure(ctx, *job); err != nil {
		return false, err
	}
	e.cfg.Logger.Info("account erased", "requested_at", job.RequestedAt)
	return false, nil
}

func (e *Eraser) report(ctx context.Context, task string, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	e.cfg.Failed()
	level := slog.LevelWarn
	if errors.Is(err, persistence.ErrUnavailable) {
		level = slog.LevelDebug
	}
	e.cfg.Logger.Log(ctx, level, "erasure failed", "task", task, "error", err)
}
