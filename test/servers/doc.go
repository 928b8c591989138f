// Package servers starts PostgreSQL, PgBouncer and Redis for tests and test tools.
//
// [Postgres] returns an empty database and [Redis] the URL of a Redis that other tests share. Both
// use the server that TEST_DATABASE_URL or TEST_REDIS_URL names. Without one, they start a server
// from the installed binaries, once per process. A test fails if no server can be found or started;
// it is never skipped.
//
// A test that stops, kills or freezes a server starts its own [Server] with
// [StartPostgres] or [StartRedis]. [PgBouncer] puts a pooler in front of a database. [SeaweedFS] starts
// an S3 server.
//
// Servers never outlive the process that started them, even after SIGKILL: a shell
// between the two stops the server and removes its data when its standard input
// closes.
package servers
