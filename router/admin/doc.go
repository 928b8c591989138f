// Package admin is the HTTP API for operators on the internal port, and its Go
// client. It shows the cluster, the owner and an overview of a conversation, and the
// actors of a node, checks the stored data, changes flags, and diagnoses and drains a node.
//
// The internal port authenticates operators before requests reach this package. No
// response contains a ciphertext or a secret.
package admin
