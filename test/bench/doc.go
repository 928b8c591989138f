// Command bench measures Catbird and compares each figure with a bar. Most figures are ratios of two sides
// that run in turn on the same machine, because ratios depend less on the machine than absolute numbers.
//
// [measurePrograms] measures the released programs as separate processes, so that users can repeat it. [measureNode]
// measures one node in this process, and [measureCluster] several server processes.
//
// The command starts its own PostgreSQL and Redis.
package main
