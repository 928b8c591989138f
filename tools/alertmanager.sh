#!/bin/sh
# Prints the path of Alertmanager: the one on the PATH, or else one that it builds into .tools, once.
set -eu
if command -v alertmanager || command -v prometheus-alertmanager; then exit 0; fi
tools=$(cd "$(dirname "$0")/.." && pwd)/.tools
[ -x "$tools/alertmanager" ] ||
  GOBIN=$tools go install '-gcflags=all=-dwarf=false -l' -gcflags=std= github.com/prometheus/alertmanager/cmd/alertmanager@v0.28.1
echo "$tools/alertmanager"
