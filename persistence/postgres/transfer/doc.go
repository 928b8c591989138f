// Package transfer copies an embedded SQLite database to an empty PostgreSQL database.
//
// [Run] takes four steps:
//
//  1. It locks the source and reads it once, for a checksum of each table.
//  2. It migrates the target and records the source's checksum in the table catbird_transfer. The
//     same transaction closes the target to nodes of any release.
//  3. It streams each table in the order of its primary key, in transactions of bounded size.
//  4. It reads the target back and compares the checksums. If they match, one transaction sets the
//     sequences, opens the target to nodes and marks the transfer as finished.
//
// The process may be killed at any point. The checksum proves that the source is unchanged, and
// the number of rows in a table of the target is the position from which to continue.
//
// Run opens the source read-only, and holds one row in memory at a time. tables.go maps the
// columns of SQLite to those of PostgreSQL. A migration that adds a table or a column to SQLite
// must add it there.
package transfer
