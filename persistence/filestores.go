package persistence

import (
	"context"
	"time"
)

// FileStores records which buckets and directories this database has claimed. A copy of the database has the same
// records, so a claim counts only together with the marker in the store itself.
type FileStores interface {
	// Locate returns what distinguishes this database from its copies.
	Locate(ctx context.Context) (Location, error)
	// FileClaims returns the claims of this database on a store, in no particular order.
	FileClaims(ctx context.Context, store string) ([]FileClaim, error)
	// SaveFileClaim creates a claim, or raises its counter. It never lowers it.
	SaveFileClaim(ctx context.Context, store, term string, counter int64) error
	// SaveSweep records in a claim how many files a sweep has found, and how many of them had no record.
	SaveSweep(ctx context.Context, store, term string, files, strays int64) error
	// HoldStrayFiles makes ids the list of a claim's files without a record. It returns those that have been on
	// the list for at least hold.
	HoldStrayFiles(ctx context.Context, term string, ids []string, hold time.Duration) (due []string, err error)
	// HoldUploads postpones the deletion of uploads that TakeExpiredUploads has returned. Of their records, it keeps
	// only the ids and times, under [HeldAccount].
	HoldUploads(ctx context.Context, ids []string, hold time.Duration) error
	// HoldUnattachedUploads keeps the uploads that no message has, and the held ones, for at least hold.
	HoldUnattachedUploads(ctx context.Context, hold time.Duration) error
}

// Location says where a database runs.
type Location struct {
	// Instance identifies one run of one database. It differs in every copy, and changes with every restart.
	Instance string
	// Address is where this node finds the database. A restart does not change it.
	Address string
}

// FileClaim is a claim of a database on a store of files.
type FileClaim struct {
	// Term is new each time that a database takes the store.
	Term string
	// Counter rises while the database uses the store.
	Counter int64
	// Files and Strays are the result of the last sweep.
	Files, Strays int64
}
