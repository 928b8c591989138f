#!/bin/sh
# Usage: install.sh phones|runtimes
#
# Installs the packages of packages/NAME into .tools/NAME, unless they are up to date.
set -eu
root=$(cd "$(dirname "$0")/../../../.." && pwd)
packages=$root/clients/typescript/test/phones/packages/$1
target=$root/.tools/$1

if cmp -s "$packages/package-lock.json" "$target/.installed"; then exit 0; fi

echo "Installing the packages for the test into $target, once."
mkdir -p "$target"
cd "$target"
rm -f .installed
cp "$packages/package.json" "$packages/package-lock.json" .
npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
# These two scripts only link the program from the package for this platform.
if [ "$1" = runtimes ]; then npm rebuild --loglevel=error bun deno; fi
cp package-lock.json .installed
