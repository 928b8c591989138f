// Package dispatch decides where a request runs, and retries it until it succeeds,
// is refused, or times out.
//
// A change of a conversation runs in one of three places:
//
//   - on this node, through the conversation's actor;
//   - on the node that owns the conversation;
//   - directly on the database, if no node serves the conversation with an actor.
//
// The hash ring and a cache suggest the owner. The claim in the database decides: if
// the guess was wrong, the response names the owner, and the request goes there. Only
// the node that received the request from the client retries. A node that is called
// by another one responds immediately, so requests never loop between nodes.
//
// After an attempt whose outcome is unknown, the request is sent again with the same
// id. The client then gets the result, a refusal that can never become a success, or
// OutcomeUnknown.
//
// The package also hands conversations over when the ring changes, and holds the
// [Flags] that control which conversations are served by actors.
package dispatch
