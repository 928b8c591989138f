#!/bin/sh
# Builds the TypeScript client of a released commit into .tools/, once, and
# prints the directory of the package. Import dist/index.js and dist/node.js from there.
set -eu
cd "$(dirname "$0")/.."
commit=$1
target=$PWD/.tools/client-$commit

if [ ! -d "$target" ]; then
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "commit $commit is not in this clone: run git fetch --unshallow" >&2
    exit 1
  fi
  mkdir -p .tools
  work=$(mktemp -d "$target.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  git archive "$commit" LICENSE clients/typescript | tar -x -C "$work"
  PACKAGE=../.tools/${work##*/}/clients/typescript sh tools/npm.sh exec -- node build.js >&2
  [ -d "$target" ] || mv "$work" "$target" # Another run may have finished first.
fi
echo "$target/clients/typescript"
