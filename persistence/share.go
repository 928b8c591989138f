package persistence

import (
	"context"
	"time"
)

// Shares stores the share of the conversations that actors serve, and the plan that raises it.
type Shares interface {
	// Share returns the share as it applies to node.
	Share(ctx context.Context, node string) (Share, error)
	// SwapShare replaces old, which Share has returned, with next. It changes nothing and returns false if another
	// call has replaced old. It never ends a rollback that old does not have.
	SwapShare(ctx context.Context, old, next Share) (bool, error)
	// StartRollback stores a rollback, which replaces any other. Repeating the call changes nothing.
	StartRollback(ctx context.Context, at time.Time) error
	// EndRollbackFor ends the rollback of that time for one node. It does not affect another rollback.
	EndRollbackFor(ctx context.Context, node string, at time.Time) error
	// DuplicateEpochs returns up to 10 epochs with several commits, the new ones first. It reads the conversations that
	// were active since q.ActiveSince, and a page of the others. next is the next q.After, or "" after the last page.
	DuplicateEpochs(ctx context.Context, q DuplicatesQuery) (found []DuplicateEpoch, next string, err error)
}

// Share is the result of [Shares.Share]. Its times have a precision of microseconds.
type Share struct {
	// Rollback is zero unless the share is 0. The time identifies the rollback, and is only compared for equality.
	Rollback time.Time
	// Ended is true if the rollback has ended for this node only.
	Ended bool
	// Percent is the share without a rollback, or 0 if the nodes' settings decide.
	Percent int
	// SetAt is when Percent was set, or zero.
	SetAt time.Time
	// Plan is JSON, or "" if no plan has ever started.
	Plan string

	// Version and Now are set by the store. Now is the time of the read, by the database's clock.
	Version int64
	Now     time.Time
}

// DuplicatesQuery is the input of [Shares.DuplicateEpochs].
type DuplicatesQuery struct {
	NewSince, ActiveSince time.Time
	After                 string
	Limit                 int // the conversations of a page
}

// DuplicateEpoch is an epoch with several commits.
type DuplicateEpoch struct {
	Convo string `json:"convoId"`
	Epoch int64  `json:"epoch"`
	// New is true if Catbird has stored one of them since [DuplicatesQuery.NewSince], and the legacy server none.
	New bool `json:"new,omitempty"`
}
