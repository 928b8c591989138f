package erasure

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"sync/atomic"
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
	// TurnTimeout is the longest time that [Eraser.Step] can take.
	TurnTimeout = (stepsPerTurn + 1) * stepTimeout
	// PollInterval is how often a node looks for erasures that another node has left unfinished.
	PollInterval = time.Minute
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
	Logger   *slog.Logger
}

// Eraser carries out erasures. Every node runs one.
type Eraser struct {
	cfg    Config
	failed atomic.Pointer[failure] // the erasure that has last failed on this node, or nil
}

type failure struct {
	account string
	err     error
}

// New returns an Eraser.
func New(cfg Config) *Eraser { return &Eraser{cfg: cfg} }

// Step gives one erasure its turn, and returns the pause before the next call. While an erasure that has failed
// waits for its next attempt, Step keeps returning its error.
func (e *Eraser) Step(ctx context.Context) (time.Duration, error) {
	found, err := e.Work(ctx, stepsPerTurn)
	if f := e.failed.Load(); f != nil && err == nil {
		var unfinished *persistence.Erasure
		if unfinished, err = e.cfg.Store.FindErasure(ctx, f.account); unfinished != nil {
			err = f.err
		} else if err == nil {
			e.failed.Store(nil)
		}
	}
	if found {
		return 0, err
	}
	return PollInterval, err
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
			err = fmt.Errorf("erasure failed at the step %q: %w", job.Step, err)
			e.failed.Store(&failure{job.Account, err})
			return true, err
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
