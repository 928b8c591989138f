// Package transport carries calls between the nodes of a cluster. A node sends a
// [Request] with [Client.Call]; the other node's [Server] passes it to its
// [Handler] and returns the [Response].
//
// Each node keeps one connection to every other node that it calls, opened with
// the first call. Any number of calls share it, and responses arrive in any
// order. Writes are batched: everything queued during one write is sent with the
// next. Requests above 64 KiB use a second connection, so that a large message
// never delays small ones.
//
// The package never repeats a call that may have been received. An error of
// Call determines what the caller may do: after [ErrUnreachable] and [ErrBusy] the
// other node has certainly not acted on the request; after
// [persistence.ErrOutcomeUnknown] it may have.
//
// Connections use TLS 1.3 with certificates on both sides. [Credentials] derives
// them from the cluster's secret, so there are no certificates to distribute or
// renew. A client verifies that it reached the node that it meant to reach. The
// protocol is chosen by ALPN: other connections to the same port speak HTTP, for
// the admin API.
//
// Messages are CBOR (RFC 8949) with numbered fields. Nodes ignore fields that
// they do not support, so adjacent versions are compatible.
package transport
