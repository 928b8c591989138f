// Package postgres implements [persistence.Store] on PostgreSQL 14 or newer. It also
// works on databases that the legacy server created and still uses.
//
// Package sqlstore has the statements that are the same on SQLite.
//
// How a change is stored:
//
//   - The transaction is READ COMMITTED. Its first statement locks the rows of its
//     conversations in the order of their IDs. Later statements see everything that
//     these locks protect. Only a transaction that has locked a conversation writes
//     its rows in members, so writers cannot deadlock.
//   - An append is one pipeline: a transaction whose statements are sent together,
//     so that no row stays locked during a round trip. ExecuteDirect and Create need
//     two pipelines, because they decide between reading and writing. The server
//     aborts such a transaction after one second without a statement. A large
//     write gets as long as its caller waits.
//   - Later statements of a transaction recognize a conversation that an earlier one
//     has changed by its xmin, which is the transaction's own ID.
//
// There are three connection pools: one connection for sessions, which must be renewed
// however busy the others are; a few for appends and claims; the rest for reads and
// direct writes. After a failover, they follow the database's address to the new primary.
//
// The log may contain rows of the legacy server: without a seq, with a duplicate seq, or
// with several commits per epoch. Rows that Catbird writes are marked (catbird_v).
// Unique indexes cover only marked rows. Reads merge both kinds in the order (seq,
// created_at, id), rows without a seq first.
package postgres
