// Command bench measures Catbird and compares each result with a target. Peak results are ratios
// of two sides that run alternately on the same machine, because ratios depend less on the machine
// than absolute numbers do.
//
// The table in benchmarks.go lists the benchmarks, and docs/performance.md describes them. The
// command starts its own PostgreSQL and Redis.
package main
