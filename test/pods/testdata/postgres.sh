#!/bin/sh
# The entry point of the test's image of PostgreSQL. It reads the same variables as that of the official image.
set -eu
PATH=$(echo /usr/lib/postgresql/*/bin):/bin
if [ ! -s "$PGDATA/PG_VERSION" ]; then
	echo "$POSTGRES_PASSWORD" >/tmp/password
	# On an emulated processor, SCRAM and fsync take longer than a node waits for its session.
	initdb --username=postgres --pwfile=/tmp/password --auth=md5 --encoding=UTF8 --no-sync
	echo 'host all all all md5' >>"$PGDATA/pg_hba.conf"
	printf '%s\n' "listen_addresses = '*'" 'fsync = off' 'autovacuum = off' >>"$PGDATA/postgresql.conf"
fi
exec "$@"
