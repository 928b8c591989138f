// Package webpush sends notifications to the push services that devices have chosen: Web Push (RFC 8030),
// encrypted for the device (RFC 8291) and signed by the server (RFC 8292).
//
// Users choose the endpoints, so none is trusted:
//
//   - Requests go only to public addresses, over HTTPS, and follow no redirect. The operator can exempt
//     hosts; see [Guard].
//   - Each subscription has its own bounded queue and at most one request in progress. A host gets only
//     a share of the open requests and of the queued pushes, and retries have slots of their own.
//   - An endpoint is a secret. Logs name only its host.
//
// Queues are kept in memory. [Sender.Stop] sends what it can.
package webpush
