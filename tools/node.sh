#!/bin/sh
# Installs Node 26 from the Node.js project's downloads, once, and prints the directory that has its bin/.
# NODEJS_ORG_MIRROR names another copy of them.
set -eu
cd "$(dirname "$0")/.."
prefix=$PWD/.tools/nodejs
from=${NODEJS_ORG_MIRROR:-https://nodejs.org/dist}/latest-v26.x

fail() {
  echo "$1: install Node 26 or later yourself (https://nodejs.org/en/download)" >&2
  exit 1
}

download() {
  curl --fail --silent --show-error --location --connect-timeout 20 --max-time 900 --output "$work/$1" "$from/$1" ||
    fail "cannot download $from/$1"
}

if [ ! -x "$prefix/bin/node" ]; then
  case $(uname -sm) in
  'Linux x86_64') platform=linux-x64 ;;
  'Linux aarch64') platform=linux-arm64 ;;
  *) fail "this script has no Node for $(uname -sm)" ;;
  esac
  mkdir -p .tools
  work=$(mktemp -d "$prefix.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  download SHASUMS256.txt
  sum=$(grep -Ex "[0-9a-f]{64}  node-v[0-9.]+-$platform\.tar\.gz" "$work/SHASUMS256.txt") || fail "$from has no Node for $platform"
  archive=${sum##* }
  download "$archive"
  (cd "$work" && echo "$sum" | sha256sum --check --status) || fail "$archive has a wrong checksum"
  tar -xzf "$work/$archive" -C "$work" --no-same-owner
  # Another run may have finished first.
  mv -T "$work/${archive%.tar.gz}" "$prefix" 2>/dev/null || test -x "$prefix/bin/node"
fi
echo "$prefix"
