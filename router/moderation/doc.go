// Package moderation applies the operator's decisions about accounts, and passes reports on.
//
// A [Gate] keeps banned accounts, and those that a private service does not list, out. [Quotas] limits
// the conversations and stored bytes of an account. A [Courier] sends reports to a webhook.
//
// The database is the only channel between nodes, so all of this works without Redis. Each node reads
// it every [Interval], and answers requests from memory. While the database is unreachable, a node
// keeps what it has read.
//
// The quota of bytes is approximate, so that sending needs no query. An account can exceed it by what it
// sends in about 10 seconds plus the time of a count, which the rate limit bounds. Each node can also miss
// up to a thousandth of the quota, and forgets that amount when it restarts or has more than 100,000
// senders. Expired messages free the quota within an hour, or within a minute while the account tries to send.
package moderation
