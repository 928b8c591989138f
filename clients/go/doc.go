// Package catbird is the Go client of the Catbird API: end-to-end encrypted group chat
// (MLS) over AT Protocol XRPC.
//
// [New] returns a [Client] for the nodes of one cluster. [Client.As] returns the API for one
// caller, with a method for each endpoint. See the example.
//
// # Retries
//
// The client retries a request if that cannot store a change twice:
//
//   - The server rejected the request temporarily (503 or 429). The client waits for as long as
//     the Retry-After header specifies.
//   - The outcome is unknown, because the request timed out or the connection broke, and
//     the request is a query or a change with an idempotency key.
//
// If the outcome of a change is still unknown after the last attempt, [OutcomeUnknown]
// reports true for the error. All other errors mean that the change was not stored.
//
// # Authentication
//
// A [TokenSource] returns the service tokens that authenticate a caller. [DIDKeys] signs them with
// the signing keys of the callers' DIDs. [HS256] is for development. On a caller's first request,
// the client exchanges a service token for a session. Later requests use the session, and the
// client renews it before it expires.
//
// # Devices and events
//
// A Client acts as the device Config.DeviceID, which [Caller.PublishKeyPackages] registers.
// [Caller.Subscribe] delivers new messages in order, reconnects and fills gaps.
//
// # Encryption
//
// The package does not implement MLS: it sends and receives MLS messages as bytes.
//
// # Import
//
// The module path cannot be fetched with go get. To use the client in another module, replace the
// path with the URL of the repository, as docs/install.md explains, or with a clone:
//
//	go mod edit -require=catbird@v0.0.0 -replace=catbird=git.example.com/chat/catbird.git@main
//	go mod edit -require=catbird@v0.0.0 -replace=catbird=../catbird
//
// Import "catbird/clients/go", then run go mod tidy. No server package is compiled. The only
// other package of this module is catbird/conversation, which has the names of errors.
package catbird
