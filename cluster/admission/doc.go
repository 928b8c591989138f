// Package admission keeps a cluster on one database.
//
// Each node announces the identity of its database in gossip. A [Guard] uses it in two ways:
//
//   - Nodes with different databases are isolated. They are not in each other's ring, and neither
//     calls the other.
//   - The databases are ranked, and only the nodes of the first are admitted: they become ready and
//     serve clients.
//
// The ranking prefers the database of established nodes. A node is established once it has served
// beside another node, or alone for five minutes. A node with a wrong DATABASE_URL has just started,
// so no number of such nodes displaces the others. In a failover, established nodes move to the new
// database, which then ranks first. While nodes disagree, each reads the identity of its database again.
//
// A node whose database keeps losing the ranking is refused. It serves again only if a node that is
// not refused uses the same database. So a restart of the other nodes, or an outage of their database,
// never sends clients to a copy of that database. The diagram shows how a node's standing changes:
//
//	Unproven -> Established
//	    |         |    ^
//	    +-----> Refused
//
// A starting node is also not admitted while a member serves with a release before 0.7. A node that
// has served stays admitted, and reports that member in its log and its metrics.
package admission
