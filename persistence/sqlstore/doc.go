// Package sqlstore implements the side tables once, for both databases. The stores of packages postgres and sqlite
// embed a [Store], and give it a [DB] that runs its statements. The log, the members, the claims and the hottest
// queries have their own SQL in each of those packages.
//
// # Writing a statement
//
// Write SQL for PostgreSQL, and use only what SQLite also understands or translates. The short list of translations is
// in sqlite/dialect.go. If a statement needs more than that, implement its method in each store instead.
//
//   - @name is a parameter. It needs no cast: its type is that of the Go value, which must be the same in every call.
//   - now() is the start of the transaction. Add or subtract a [time.Duration] directly.
//   - {name} is one of the [Fragments], in which the schemas of the two databases differ.
//   - The columns of a result are the fields of a struct, in order, or one plain value. Times are in UTC.
//
// A [Dialect] translates each text once. Texts must therefore be constants, or package-level variables.
//
// PostgreSQL plans a statement once for all arguments, and may join a whole table where a few lookups would do. The
// statements prevent that with scalar subqueries, = ANY(ARRAY(…)) and OFFSET 0. Package test/growth checks the plans.
//
// # Adding a table
//
// Give it a row in tables.go, which drives the export and the erasure of accounts, and the expiry of rows.
//
// # Concurrency
//
// SQLite runs one write transaction at a time. PostgreSQL runs them concurrently at READ COMMITTED, so a transaction
// that reads before it writes must take a lock first.
package sqlstore
