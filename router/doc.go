// Package router serves the client API: AT Protocol XRPC methods under
// blue.catbird.mls, described in docs/api.md and docs/openapi.yaml.
//
// # How a request is served
//
// gin routes requests to the endpoints (routes.go). Its middleware and the last handler run every
// request through the same steps:
//
//  1. Verify the bearer token ([auth.Verifier]).
//  2. Apply the account's rate limit and the limits on requests in flight.
//  3. Decode the input (package xrpc).
//  4. Call the endpoint's function, for example sendMessage.
//  5. Write its output, or pass its error to respondError, which is the only
//     place that turns errors into responses.
//
// # An endpoint's policy
//
// These steps read everything that differs between endpoints from the table in endpoint.go.
// docs/architecture.md shows how to add an endpoint.
//
// The package contains no SQL and does not depend on where a conversation is
// processed. Changes and epoch queries go to the [Dispatcher], which finds the
// conversation's owner; all other reads go to the [Store] directly.
package router
