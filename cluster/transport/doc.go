// Package transport carries calls between the nodes of a cluster. A node sends a
// [Request] with [Client.Call]; the other node's [Server] passes it to its
// [Handler] and returns the [Response].
//
// Calls travel over HTTP/1.1. With its first call to another node, a client
// begins a stream: a POST request whose two bodies stay open and carry sequences
// of CBOR items (RFC 8742). Any number of calls share it, and responses arrive in
// any order. Everything queued during one write is sent with the next. A call
// above 64 KiB is a POST request of its own, so that it delays no other.
//
// The package never repeats a call that may have been received. An error of
// Call determines what the caller may do: after [ErrUnreachable] and [ErrBusy] the
// other node has certainly not acted on the request; after
// [persistence.ErrOutcomeUnknown] it may have.
//
// Connections use TLS 1.3 with certificates on both sides. [Credentials] derives
// them from the cluster's secret, so there are no certificates to distribute or
// renew. A client verifies that it reached the node that it meant to reach. The
// same port serves the admin API.
//
// A node refuses a request with a command or a field that it does not support,
// without executing any of it. It also lists its commands and their fields in a
// header of the stream, so that clients do not send such requests. In both cases,
// Call returns [ErrUnsupported]. Unknown fields of a response are ignored.
package transport
