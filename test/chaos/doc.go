// Command chaos causes faults in a cluster of server processes while simulated clients use it, and
// checks that the cluster keeps its guarantees.
//
// By default it injects random faults (package faults), alone and in combination. With --planned it
// only makes planned changes, such as a rolling restart, during which no request may fail.
//
// Both modes check that
//   - the requests and responses of all clients are linearizable (package linearizability);
//   - every acknowledged change and read mark is stored, and the unread counts are exact (package workload);
//   - ownership of conversations changed hands correctly, according to a log in the database;
//   - the stored data is consistent, and no node crashed.
//
// The command uses only the ports of the nodes and the tables of the database.
package main
