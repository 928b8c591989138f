// Package linearizability records the requests and responses of clients, and checks them.
//
// A [Recorder] records each request with its response and the times between which it must have
// taken effect. [Check] then checks two guarantees:
//   - The requests of each conversation are linearizable: there is an order of all requests,
//     consistent with their times, in which a single copy of the conversation returns the same
//     responses.
//   - A conversation has one owner at a time, and each owner has a higher fence than the previous
//     one. See [OwnershipInterval].
//
// [Check] reduces a history that violates a guarantee to the smallest part that still does, and
// visualizes it.
//
// A request without a response, or with the response [conversation.OutcomeUnknown], may take effect
// at any time after it was sent, or never. A refused request does not take effect.
//
// The package does not send requests and does not read the database. Commits are opaque bytes: the
// rules of MLS are not checked. No message may expire while a history is recorded.
package linearizability
