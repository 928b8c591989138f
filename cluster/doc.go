// Package cluster runs the parts of a node that assign conversations to nodes and serve them.
//
// Conversations are spread over the nodes that are ready:
//
//   - membership tracks the nodes by gossip, and ring assigns each conversation to
//     one of them;
//   - admission keeps out the nodes that use another database;
//   - verdict finds what is wrong with the cluster, and keeps out a starting node that cannot meet it;
//   - session keeps this node's session in the database alive, and ends those of
//     nodes that have stopped;
//   - lease records in Redis which node serves a conversation, so that other nodes
//     need not query the database;
//   - dispatch runs a request in an actor of this node, directly on the database, or
//     on another node;
//   - transport carries the calls between nodes.
//
// Only the claim in the database decides which node owns a conversation. The ring and the leases
// only save extra calls, and may be wrong or unavailable.
//
// Without Redis, a node is a cluster of one: it owns every conversation and looks
// for no other node.
package cluster
