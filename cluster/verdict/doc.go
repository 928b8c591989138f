// Package verdict finds what is wrong with a cluster.
//
// Each node's [Monitor] saves a [Report] in the row of its session, and reads the reports of the other nodes. Because
// the reports are in the database, they also arrive from a node that has another secret, is cut off by a network
// partition, or has died. [Diagnose] turns the reports into findings. It is a pure function, so all nodes agree, and
// the admin API and the metrics show the same findings.
//
// Reports affect a node's behavior in three ways:
//
//   - A node joins the others at the addresses in their reports ([Monitor.GossipAddresses]).
//   - A starting node that has met no other node in gossip waits while an older node has a live session
//     ([Monitor.AwaitOthers]). A node that has become ready never waits again.
//   - While the events of another node cannot arrive, a node looks for its writes in the database.
package verdict
