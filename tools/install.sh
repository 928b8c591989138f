#!/bin/sh
# Usage: install.sh BIN [SETTING=value]...
#
# Builds the programs with the chat app into BIN, and passes them to deploy/install.sh. Run it with `make install`.
set -eu
cd "$(dirname "$0")/.."
programs=$1
shift

fail() {
	printf 'make install: %s\n' "$1" >&2
	exit 1
}

# sudo removes Go's usual directories from PATH.
PATH=$PATH:/usr/local/go/bin:/snap/bin
sudo=
[ -n "${DESTDIR-}" ] || [ "$(id -u)" = 0 ] || sudo=$(command -v sudo) || fail "run this as root"

# The build takes minutes, so these mistakes are reported first.
[ $# -gt 0 ] || [ -e "${DESTDIR-}/etc/catbird" ] || fail "name your domain: make install SERVICE_DOMAIN=chat.example.org"
[ -n "${DESTDIR-}" ] || [ -d /run/systemd/system ] || fail "this machine does not run systemd: see \"With Docker\" in docs/proxy.md"
go list -m >/dev/null || fail "this needs Go $(sed -n 's/^go //p' go.mod) or later: https://go.dev/doc/install"

echo "Building Catbird. The first time, this takes several minutes."
# Git refuses the clone of another user. The version does not come from Go's record of it.
GOFLAGS="$(go env GOFLAGS) -buildvcs=false" make --silent build-with-app BIN="$programs" </dev/null
exec $sudo sh deploy/install.sh --programs="$programs" "$@"
