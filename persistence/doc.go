// Package persistence defines what Catbird stores: the data types, the errors that
// callers handle, and [Store], which the packages postgres and sqlite implement. Package
// storetest tests both.
//
// The database is the source of truth. Every change to a conversation is a conditional append: it
// is stored only if the conversation is still in the state that the change was based on.
// Correctness depends neither on leases nor on clocks.
//
// A Store does not decide what a request does; package conversation does.
package persistence
