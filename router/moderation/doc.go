// Package moderation applies the operator's decisions about accounts, and passes reports on.
//
// A [Gate] keeps banned accounts, and those that a private service does not list, out. [Quotas] limits
// the conversations and stored bytes of an account. A [Courier] sends reports to a webhook.
//
// The database is the only channel between nodes, so all of this works without Redis. Each node reads
// it every [Interval], and answers requests from memory. While the database is unreachable, a node
// keeps what it has read.
package moderation
