// Package fakestore is an in-memory database for tests. It implements sessions, claims, appends,
// lookups and unread counts as package persistence specifies them, and simulates the failures of a
// database that is reached over a network.
//
// Each statement runs atomically, so that tests know what was stored and when:
// [Store.OnCommit] observes each change at that moment, and [Store.Check] checks the
// whole log of a conversation. [Store.SetFaults] injects faults: a reply
// can be delayed or lost, and a statement can run after its caller has given up.
//
// Store does not implement reading the log or welcomes, and is not optimized for speed. [Leases] is
// an in-memory replacement for the leases in Redis.
package fakestore
