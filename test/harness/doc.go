// Package harness starts Catbird nodes for tests and test tools, and sends traffic to them.
//
// A [Cluster] runs nodes as child processes or in this process, and can stop, kill and restart
// them. [Start], [StartCluster] and [StartProcesses] start nodes that stop when the test ends.
//
// [StartLoad] starts simulated clients. A [Ledger] records the outcome of every change and
// compares it with the log: each acknowledged change must be stored once, and refused
// changes must not be stored.
package harness
