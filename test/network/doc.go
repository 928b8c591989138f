// Package network gives tests connections and networks that fail on demand.
//
// A [Proxy] between a client and a server delays, blocks or breaks their connections. A
// [Network] connects hosts, which are Linux network namespaces: packets between two hosts can
// be dropped in one direction or both, and their bandwidth can be limited.
//
// Package faults uses both to cause faults in a cluster.
package network
