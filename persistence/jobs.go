package persistence

import (
	"context"
	"time"
)

// Jobs lets nodes share background work, and find out cheaply whether they have any.
type Jobs interface {
	// TakeTurn reports whether the caller should run a job. It is true for one caller in each interval,
	// by the database's clock.
	TakeTurn(ctx context.Context, job string, interval time.Duration) (bool, error)
	// Versions returns, with one query, what a node needs to check whether its memory is up to date.
	Versions(ctx context.Context) (Versions, error)
}

// Versions is the result of [Jobs.Versions].
type Versions struct {
	Bans      BansVersion
	Decisions DecisionsVersion
	// Rollback and ShareSetAt are [Share.Rollback] and [Share.SetAt].
	Rollback, ShareSetAt time.Time
	// PushSubscribed is true if any device has a push subscription.
	PushSubscribed bool
}
