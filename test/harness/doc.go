// Package harness starts Catbird nodes for tests and test tools, and sends traffic to them.
//
// A [Cluster] has nodes that can be stopped, killed and started again, as processes or in
// this process. [Start], [StartCluster] and [StartProcesses] start one that ends with a test.
//
// [StartLoad] starts simulated clients. A [Ledger] records the outcome of every change and
// compares it with the log: each acknowledged change must be stored once, and refused
// changes must not be stored.
package harness
