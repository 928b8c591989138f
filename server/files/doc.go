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
// A database becomes the owner in three ways. It adopts a store without a marker if it lists the files. It resumes
// after a restart or a failover, when the marker has been unchanged for three minutes. Or [Guard.Take] starts a term.
//
// Each of these can choose a copy, if the original is silent. Two rules keep that from destroying anything in a bucket:
//
//   - For seven days, the new owner deletes no file from before that moment. See [Guard.Hold].
//   - A rival stops all deletions until the next term: the bucket is [Contested]. A rival is the database that was
//     displaced, one that could also have adopted the bucket, or whatever adds files to an adopted bucket.
//
// [Guard.Lineage] says in which terms the owner was not a copy.
package files
