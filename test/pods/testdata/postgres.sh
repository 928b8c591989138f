#!/bin/sh
# The entry point of the test's image of PostgreSQL. It reads the same variables as that of the official image.
set -eu
PATH=$(echo /usr/lib/postgresql/*/bin):/bin
if [ ! -s "$PGDATA/PG_VERSION" ]; then
	echo "$POSTGRES_PASSWORD" >/tmp/password
	initdb --username=postgres --pwfile=/tmp/password --encoding=UTF8 --no-sync
	echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
	echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
fi
exec "$@"
