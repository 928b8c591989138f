// Package membership tracks which nodes are in the cluster, by gossip.
//
// Each node publishes its name, internal address, state and feature flags.
// [Gossip.View] returns the current members, and [Gossip.Subscribe] reports
// changes. A crash is detected within about 2 seconds.
//
// One run of a node, from start to exit, is an incarnation. If two
// incarnations use one name, the one that started later wins and the other one must
// stop; see [Gossip.Evicted].
package membership
