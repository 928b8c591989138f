// Package upgrade tests the current source against the released commits.
//
// TestReleasedDatabases opens the databases in testdata, which the released binaries wrote. It
// reads everything, retries every request that has an idempotency key, and continues to write. It
// moves the stored times to the present first, so that nothing has expired. From release 0.3 on,
// a recording also has stored files, a backup, and an erasure that the node must finish. From
// release 0.4 on, the files are restored from that backup alone. Release 0.5 adds a nightly backup,
// and release 0.6 one that shares its files, both on the disk and as it is downloaded from a bucket.
// Release 0.7 adds a stored rollback of the actors.
//
// TestRollingUpgrade, which -short skips, builds the last release from git. It upgrades
// a cluster of that release under load one node at a time, and rolls it back.
//
// To add a release, append its commit to releases and record its databases. This needs pg_dump:
//
//	go run ./test/withservers -- go test ./test/upgrade -run TestReleasedDatabases -record COMMIT
package upgrade
