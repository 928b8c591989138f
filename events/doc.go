// Package events delivers stored changes to connected clients.
//
// [Store] wraps the node's store and publishes each stored write: within the process on a single
// node, and otherwise through Redis, where each conversation and each account has a channel. A
// [Hub] subscribes to the channels that its [Subscription]s need.
//
//	write -> Store -> queue -> Redis -> Hub of each node -> queue of each Subscription -> client
//
// Publishing never delays a write. Notifications may therefore be lost, but every loss is
// detected, and clients receive [Changed]:
//
//   - Each write increases the conversation's revision in the database. A Hub applies
//     notifications in this order. If one is missing, it reads the revision and the members
//     again and sends [Changed].
//   - A Hub compares all its subscriptions with the database when its connection to Redis
//     was interrupted, when the session of a node ends, when a node reports a loss or
//     has reconnected to Redis, and every few minutes. It does so every few seconds while any
//     node cannot reach Redis.
//   - If a client reads slowly, [Changed] replaces the messages that do not fit its queue.
//
// Revisions count only within one database. When it is replaced, [Hub.SetDatabase] ends all
// subscriptions. A Hub never delivers an event of another database than its own.
//
// A former member receives nothing after the commit that removed it: each revision names the
// members who have left, and a Hub never skips a revision without reading the members again.
package events
