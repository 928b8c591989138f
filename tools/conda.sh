#!/bin/sh
# Usage: conda.sh NAME=VERSION
#
# Installs a package of conda-forge with micromamba, once, and prints the directory that has its bin/.
set -eu
cd "$(dirname "$0")/.."
prefix=$PWD/.tools/conda/$(echo "$1" | tr = -)

if [ ! -e "$prefix/.installed" ]; then
  if ! command -v micromamba >/dev/null; then
    echo "installing $1 from conda-forge needs micromamba" >&2
    exit 1
  fi
  rm -rf "$prefix"
  micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$1" >&2
  touch "$prefix/.installed"
fi
echo "$prefix"
