// Package server builds, starts, drains and stops one node. It connects the other packages
// and contains no logic about conversations.
//
// A node passes through these states:
//
//	joining ──► ready ◄─► leaving ──► gone
//	   └─────────────────────▲
//
//	joining   listens; migrates the database and joins the cluster
//	ready     serves clients
//	leaving   still serves, but asks clients to reconnect elsewhere and hands over its conversations
//	gone      has stopped
//
// An operator can undo a drain, unless the node is stopping.
//
// A node that cannot reach its database keeps trying. Until it succeeds, the node is alive but
// not ready, and refuses requests with an error that clients may retry.
//
// Several nodes can run in one process, on ports that the system chooses. Tests rely on this.
package server
