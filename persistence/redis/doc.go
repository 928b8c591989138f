// Package redis holds the state that the nodes of a cluster share through Redis: the owners of
// conversations ([Leases]), the IDs of used tokens ([UsedTokens]), and Pub/Sub channels for events
// ([Channels]).
//
// Redis may be slow, unreachable or emptied at any time. Every call has a short
// timeout, and after two failures in a row calls fail immediately with
// [ErrUnavailable] until Redis responds to a probe.
//
// Redis may also respond and reject commands. [Client.Verify] finds a wrong setup before a node
// starts, and [Client.Problems] lists the causes of recent rejections.
//
// If connections fail a check, or a subscription misses its own messages, the client replaces all
// its connections as soon as new ones work. That is how it follows an address that has moved.
package redis
