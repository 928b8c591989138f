// Package conversation contains the rules of conversations: their state, the requests that
// change it, and the limits and errors of the API. It imports only the standard library and
// performs no I/O.
//
// [Decide] is the central function. From a [State] and a [Request] it computes a [Change], or
// refuses the request with an [Error]. Actors and direct writes to the database both use it,
// so that they cannot behave differently.
//
// Messages are end-to-end encrypted. The package reads only the unencrypted header of MLS messages
// (RFC 9420 section 6), see [ParseHeader].
package conversation
