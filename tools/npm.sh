#!/bin/sh
# Runs npm in clients/typescript, or in clients/$PACKAGE. It first installs what is missing: npm,
# Node 20.19 or later, the dependencies and, if NEED_CHROMIUM is set, Chromium.
# System packages need root and apt.
set -eu
cd "$(dirname "$0")/.."
tools=$PWD/.tools/node
PATH=$tools/node_modules/node/bin:$PATH

require() {
  command -v "$1" >/dev/null && return
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
    echo "$1 is missing: $2" >&2
    exit 1
  fi
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends "$1"
}

require npm "install Node 20.19 or later"
if ! node -e 'process.exit(+(process.versions.node.localeCompare("20.19", "en", { numeric: true }) < 0))'; then
  npm install --prefix "$tools" --no-audit --no-fund node@20
fi
if [ -n "${NEED_CHROMIUM:-}" ] && [ -z "${CHROMIUM:-}" ]; then
  require chromium "install it, or set CHROMIUM to the path of Chrome"
fi

cd "clients/${PACKAGE:-typescript}"
if ! cmp -s package-lock.json node_modules/.installed; then
  npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error
  cp package-lock.json node_modules/.installed
fi
exec npm "$@"
