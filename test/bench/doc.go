// Command bench measures Catbird and compares each result with a target. Throughput benchmarks
// alternate between two sides, Catbird and a baseline, and report the ratio, which depends less on
// the machine than absolute numbers do.
//
// The table in benchmarks.go lists the benchmarks, and docs/performance.md describes them. The
// command starts its own PostgreSQL and Redis. With --brief, it only checks that each benchmark works.
package main
