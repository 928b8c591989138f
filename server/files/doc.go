// Package files makes sure that a node changes a bucket or directory only if it belongs to the node's database.
//
// A [Guard] wraps the store, and every write, deletion and signed upload passes through it. The store has a marker,
// the object catbird/owner, which names a term and is read before every deletion. The database that has a claim with
// this term is the owner, or a copy of the owner. In a bucket, which many databases can reach, three more values tell
// them apart:
//
//   - The counter. The owner raises it every minute, in its claim and then in the marker. A copy falls behind.
//   - The instance identifies one run of one database. If it is the marker's, the database is the owner.
//   - The sites are the addresses at which nodes have reached the owner. A database at another address is a copy.
//
// A database becomes the owner in three ways. It adopts a store without a marker if it lists the files. It resumes
// after a restart or a failover, when the marker has been unchanged for three minutes. Or [Guard.Take] starts a term.
//
// Each of these can choose a copy, if the original is silent: the original runs release 0.3, which writes no marker,
// or the bucket refuses its key, or the copy is a disk snapshot that looks like a restart. A restored dump, and a copy
// with another address or service DID, never resume. Two rules keep a wrong choice from destroying anything in a bucket:
//
//   - For seven days, the new owner deletes no file from before that moment. See [Guard.Hold].
//   - A rival stops all deletions until the next term: the bucket is [Contested]. A rival is the database that was
//     displaced, one that could also have adopted the bucket, or whatever adds files to an adopted bucket.
//
// A displaced rival is itself [Foreign]. One that could have adopted the bucket is [Contested] for the seven days, and
// adopts it when the owner has been silent for three minutes, unless the term began with [Guard.Take]. Nodes of release
// 0.3 notice nothing. The database keeps only the id and the times of a held file.
//
// [Guard.Lineage] says in which terms the owner was not a copy.
package files
