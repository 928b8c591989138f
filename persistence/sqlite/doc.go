// Package sqlite implements [persistence.Store] on one SQLite file, for a single node
// without a database server. Package sqlstore has the statements that are the same on PostgreSQL.
//
// A lock file ensures that only one process uses the database. One connection writes,
// and several read from snapshots of the write-ahead log. Write transactions start with
// BEGIN IMMEDIATE, so they run one after the other, and what a transaction has read
// stays valid until it commits. This replaces the row locks of package postgres. A
// commit is synced to disk before the call returns.
//
// The appends of actors go ahead of other waiting writes, and interrupt a batch of read marks. Waiting
// sign-ins share a transaction.
//
// Running statements are not interrupted; the size limits on requests keep them short. The store
// checks the context of a call before it takes a connection, between the steps of long operations,
// and before a commit.
//
// The file catbird.reserve holds disk space. When the disk has no more room than that, the store
// refuses new data of users. All other writes continue: one that finds the disk full shrinks the
// reserve and runs again. Later writes refill it.
//
// [Backup] reads a snapshot without the lock, so it can run in a second process next to a node.
// [Restore] and [OpenExport] take the lock.
package sqlite
