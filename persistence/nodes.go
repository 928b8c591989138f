package persistence

import (
	"context"
	"time"
)

// Nodes stores what each node of a cluster reports about itself. Unlike gossip, the database also connects nodes that
// cannot reach or authenticate each other, and it outlasts a node that dies.
type Nodes interface {
	// SaveNodeReport replaces the report of a session, unless that has ended. [Sessions.EndSession] deletes the report,
	// and [Sessions.EndStalledSession] keeps it.
	SaveNodeReport(ctx context.Context, session, report string) error
	// NodeRecords returns the latest session of each node that has an address, and up to ten earlier ones that were
	// live in the last hour. The oldest is first.
	NodeRecords(ctx context.Context) ([]NodeRecord, error)
	// ForgetNode deletes the reports of a node's ended sessions.
	ForgetNode(ctx context.Context, node string) error
}

// NodeRecord is a session with its report.
type NodeRecord struct {
	Session
	Ended    bool
	EndedAgo time.Duration // by the database's clock
	// Report is "" if there is none. An ended session has one only if it has expired.
	Report string
}
