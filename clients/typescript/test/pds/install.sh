#!/bin/sh
# Installs Node 22, the reference PLC directory and the reference PDS into PDS_INSTALL (default:
# .tools/pds). It does nothing if they are up to date. System packages need root and apt.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../../.." && pwd)
target=${PDS_INSTALL:-$root/.tools/pds}
node_version=22.22.3

stamp="$node_version $(cksum <"$here/packages/package-lock.json")"
[ "$(cat "$target/.installed" 2>/dev/null)" != "$stamp" ] || exit 0
# npm ci deletes node_modules, so the target must not be another project.
if [ -e "$target/package.json" ] && ! grep -q '"catbird-test-network"' "$target/package.json"; then
  echo "$target contains another npm package: set PDS_INSTALL to an empty directory" >&2
  exit 1
fi

missing=
for program in npm python3 make g++; do
  command -v "$program" >/dev/null || missing="$missing $program"
done
if [ -n "$missing" ]; then
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
    echo "to compile the PDS's SQLite module, install:$missing" >&2
    exit 1
  fi
  apt-get update -qq
  # shellcheck disable=SC2086
  DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends $missing
fi

echo "Installing the reference PDS into $target. This takes a few minutes, once."
mkdir -p "$target/runtime"
cd "$target"
rm -f .installed
cp "$here/packages/package.json" "$here/packages/package-lock.json" .
npm install --prefix "$PWD/runtime" --no-audit --no-fund --loglevel=error "node@$node_version"
header=$(find "$PWD/runtime" -path '*/include/node/node.h' | head -n 1)
if [ -z "$header" ]; then
  echo "the npm package node@$node_version has no headers for this platform" >&2
  exit 1
fi
PATH=$PWD/runtime/node_modules/node/bin:$PATH
npm ci --ignore-scripts --no-audit --no-fund --loglevel=error

# The module's own install script downloads a binary from GitHub. Compile it instead, with npm's
# node-gyp and the headers of this Node. Without optimizations, that is several times faster.
# The variable overrides a nodedir in the user's npm configuration, which the flag --nodedir does not.
npm_config_nodedir=${header%/include/node/node.h} CFLAGS='-O0 -w' CXXFLAGS='-O0 -w' MAKEFLAGS=-s \
  npm explore --loglevel=error better-sqlite3 -- node-gyp rebuild --release --jobs=2
node -e 'new (require("better-sqlite3"))(":memory:").close()'
echo "$stamp" >.installed
