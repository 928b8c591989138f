// Package verdict finds what is wrong with a cluster.
//
// Each node's [Monitor] saves a [Report] in the row of its session, and reads the reports of the others. The database
// carries them, so they also arrive from a node with another secret, from beyond a partition, and after a node has
// died. [Diagnose] turns them into findings. It is a pure function, so all nodes agree, and the admin API and the
// metrics show the same. A node of release 0.6 saves no report, and is described by its session, gossip and admin API.
//
// Reports decide only one thing: a starting node that has met no other node in gossip waits while an older node has a
// live session ([Monitor.AwaitOthers]). A node that has become ready never waits again.
package verdict
