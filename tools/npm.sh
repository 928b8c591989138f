#!/bin/sh
# Runs npm in clients/typescript, or in clients/$PACKAGE. It first installs what is missing:
# Node 26 or later, the dependencies, and Chromium, ffmpeg or jq if NEED_CHROMIUM, NEED_FFMPEG or NEED_JQ is set.
# Node comes from conda-forge if there is micromamba, and else from its makers: that of Debian 12 and
# Ubuntu 24.04 is too old. System packages need root and apt.
set -eu
cd "$(dirname "$0")/.."

install_package() {
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
    echo "$1 is missing: $2" >&2
    exit 1
  fi
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends "$1"
}

require() {
  command -v "$1" >/dev/null || install_package "$@"
}

has_node() {
  command -v npm >/dev/null && node -e 'process.exit(+(parseInt(process.versions.node) < 26))'
}

if ! has_node; then
  if command -v micromamba >/dev/null; then
    node=$(sh tools/conda.sh nodejs=26)
  else
    require curl "install it, or Node 26 or later"
    node=$(sh tools/node.sh)
    # A minimal Debian or Ubuntu has every library that Node needs, except this one.
    "$node/bin/node" --version >/dev/null || install_package libatomic1 "Node needs this package, so install it"
  fi
  PATH=$node/bin:$PATH
fi
if [ -n "${NEED_CHROMIUM:-}" ] && [ -z "${CHROMIUM:-}" ]; then
  require chromium "install it, or set CHROMIUM to the path of Chrome"
fi
[ -z "${NEED_FFMPEG:-}" ] || require ffmpeg "install it"
[ -z "${NEED_JQ:-}" ] || require jq "install it"

cd "clients/${PACKAGE:-typescript}"
if ! cmp -s package-lock.json node_modules/.installed; then
  npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error
  cp package-lock.json node_modules/.installed
fi
exec npm "$@"
