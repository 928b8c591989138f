#!/bin/sh
# Installs the reference PLC directory and the reference PDS into PDS_INSTALL (default: .tools/pds).
# It does nothing if they are up to date. System packages need root and apt.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../../.." && pwd)
target=${PDS_INSTALL:-$root/.tools/pds}

# The SQLite module works only with the major version of Node that it was compiled for.
stamp="$(cksum <"$here/packages/package-lock.json") $(node -p process.versions.modules)"
if [ "$(cat "$target/.installed" 2>/dev/null)" = "$stamp" ]; then exit 0; fi
# npm ci deletes node_modules, so the target must not be another project.
if [ -e "$target/package.json" ] && ! grep -q '"catbird-test-network"' "$target/package.json"; then
  echo "$target contains another npm package: set PDS_INSTALL to an empty directory" >&2
  exit 1
fi

missing=
for program in python3 make g++; do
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
mkdir -p "$target"
cd "$target"
rm -f .installed
cp "$here/packages/package.json" "$here/packages/package-lock.json" .
npm ci --ignore-scripts --no-audit --no-fund --loglevel=error

# The module's own install script downloads a binary from GitHub. Compile it instead, with npm's
# node-gyp and the headers of this Node. Without optimizations, that is several times faster.
# The variable overrides a nodedir in the user's npm configuration, which the flag --nodedir does not.
npm_config_nodedir=$(node -p 'path.resolve(process.execPath, "../..")') CFLAGS='-O0 -w' CXXFLAGS='-O0 -w' MAKEFLAGS=-s \
  npm explore --loglevel=error better-sqlite3 -- node-gyp rebuild --release --jobs=2
node -e 'new (require("better-sqlite3"))(":memory:").close()'
echo "$stamp" >.installed
