// Package files makes sure that a node changes a bucket or directory only if it belongs to the node's database.
//
// A [Guard] wraps the store, and every write, deletion and signed upload passes through it. The store has a marker,
// which names a term. The database that has a claim with this term is the owner, or a copy of the owner. In a bucket,
// which many databases can reach, three more values tell them apart:
//
//   - The counter. The owner raises it every minute, in its claim and then in the marker. A copy falls behind.
//   - The instance identifies one run of one database. If it is the marker's, the database is the owner.
//   - The sites are the addresses at which nodes have reached the owner. A database at another address is a copy.
//
// Another instance at a known site is either the owner after a restart or a failover, or a fresh copy in another
// network. It is [Resuming]: it deletes and replaces nothing until the marker has been unchanged for three minutes,
// which cannot happen while the owner has a node.
//
// A store without a marker is adopted if the database lists its files; see also [CheckOrigin]. [Guard.Take]
// starts a new term, once the previous owner is silent. [Guard.Lineage] says in which terms the owner was not a copy.
package files
