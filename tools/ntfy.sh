#!/bin/sh
# Prints the path of ntfy, a UnifiedPush server: the one on the PATH, or else that of conda-forge.
set -eu
if command -v ntfy; then exit 0; fi
prefix=$(sh "$(dirname "$0")/conda.sh" ntfy=2.21) || {
  echo "put ntfy on the PATH: https://docs.ntfy.sh/install/" >&2
  exit 1
}
echo "$prefix/bin/ntfy"
