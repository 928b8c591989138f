// Package upgrade tests the current source against the released commits.
//
// TestReleasedDatabases opens the databases in testdata, which the released binaries wrote. It
// reads everything, retries every request that has an idempotency key, and continues to write. It
// moves the stored times to the present first, so that nothing has expired.
//
// TestRollingUpgrade, which -short skips, builds the last release from git. It upgrades a cluster
// under load one node at a time, and rolls it back.
//
// To add a release, append its commit to releases and record its databases. This needs pg_dump:
//
//	go run ./test/withservers -- go test ./test/upgrade -run TestReleasedDatabases -record COMMIT
package upgrade
