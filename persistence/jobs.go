package persistence

import (
	"context"
	"time"
)

// Jobs lets the nodes of a cluster share the work that reads the whole database.
type Jobs interface {
	// TakeTurn reports whether the caller should run a job. It is true for one caller in each interval,
	// by the database's clock.
	TakeTurn(ctx context.Context, job string, interval time.Duration) (bool, error)
}
