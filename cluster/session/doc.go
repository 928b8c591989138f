// Package session keeps this node's session in the database alive, and ends the sessions of
// nodes that have stopped.
//
// A session is one run of a node, and all its claims of conversations belong to it. The
// [Manager] renews it every third of its TTL. State that was loaded under a session may be served
// from memory only while [Session.Trusted] returns true. The trust period starts when a renewal is
// sent, so it always expires before another node may end the session.
package session
