package persistence

import (
	"context"
	"time"
)

// Rollbacks stores that an operator has turned actors off on all nodes. There is at most one rollback. Its time
// identifies it, and is only compared for equality, in microseconds.
type Rollbacks interface {
	// StartRollback stores a rollback, which replaces any other. Repeating the call changes nothing.
	StartRollback(ctx context.Context, at time.Time) error
	// EndRollbackFor ends the rollback of that time for one node. It does not affect another rollback.
	EndRollbackFor(ctx context.Context, node string, at time.Time) error
	// EndRollback ends the rollback for all nodes.
	EndRollback(ctx context.Context) error
	// Rollback returns the rollback as it applies to node, or the zero value if there is none.
	Rollback(ctx context.Context, node string) (Rollback, error)
}

// Rollback is the result of [Rollbacks.Rollback].
type Rollback struct {
	At    time.Time
	Ended bool // for this node only
}
