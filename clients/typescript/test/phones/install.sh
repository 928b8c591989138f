#!/bin/sh
# Usage: install.sh phones|runtimes
#
# Installs the packages of packages/NAME into .tools/NAME, unless they are up to date. React Native needs
# Node 22.13 or later, which comes from the PATH, from conda-forge, or from its makers.
set -eu
root=$(cd "$(dirname "$0")/../../../.." && pwd)
packages=$root/clients/typescript/test/phones/packages/$1
target=$root/.tools/$1

if [ -x "$target/node/bin/node" ] && cmp -s "$packages/package-lock.json" "$target/.installed"; then exit 0; fi

node=$(node -p 'process.versions.node.localeCompare("22.13", "en", { numeric: true }) < 0 ? "" : path.resolve(process.execPath, "../..")' 2>/dev/null || true)
if [ -z "$node" ]; then
  if command -v micromamba >/dev/null; then node=$(sh "$root/tools/conda.sh" nodejs=22); else node=$(sh "$root/tools/node.sh"); fi
fi

echo "Installing the packages for the test into $target, once."
mkdir -p "$target"
cd "$target"
rm -f .installed
cp "$packages/package.json" "$packages/package-lock.json" .
ln -sfn "$node" node
PATH=$node/bin:$PATH
npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
# These two scripts only link the program from the package for this platform.
if [ "$1" = runtimes ]; then npm rebuild --loglevel=error bun deno; fi
cp package-lock.json .installed
