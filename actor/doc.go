// Package actor serves active conversations from memory. A [Registry] holds one
// actor for each of them. The actor handles the conversation's requests one
// after another and writes all queued changes as one batch.
//
// # States of an actor
//
//	                  idle, evicted, or requested by another node
//	(none) ──▶ serving ─────────────────▶ releasing ──▶ gone
//	  first       │                                      ▲
//	  request     └──────────────────────────────────────┘
//	               claim refused, database unavailable, crash
//
// A new actor reads its conversation, and claims it with its first append. If it has
// nothing to append, or its copy of the state may be wrong, it claims and loads the
// conversation in a separate transaction. A releasing actor finishes its current batch
// and rejects new requests with [ErrMoving]. An idle actor has no goroutine and no timer.
//
// # Guarantees
//
//   - An actor serves only a conversation that it has claimed in the database,
//     under a session that is still valid.
//   - Each actor has at most one append in progress.
//   - Responses are sent after the batch is stored, refusals included.
//   - While a change of epoch or members is being stored, reads bypass memory and go
//     to the database.
//   - If the outcome of an append is unknown, the actor claims and loads the
//     conversation again before it continues.
//   - The state is dropped from memory before the claim is released.
//   - Mailboxes, transactions and the whole node are bounded in requests and bytes.
//
// Package cluster/dispatch decides whether a conversation is served here at all.
package actor
