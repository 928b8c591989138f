#!/bin/sh
# Runs a linter for make lint. All its rules apply to the files that the baseline commit does not have,
# including files that are not yet added to git.
#
# Usage: run.sh golangci|eslint
#
# LINT_GOFLAGS holds the flags with which golangci-lint compiles the main module. make passes those
# of the tests, so that nothing is compiled twice.
set -eu
cd "$(dirname "$0")/../.."
root=$PWD
baseline=21f0b9e

if ! git cat-file -e "$baseline^{commit}" 2>/dev/null; then
  echo "the linters need commit $baseline to find the new files: use a git clone, and run git fetch --unshallow if it is shallow" >&2
  exit 1
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM

# files prints the existing files below the current directory that match a pattern.
files() {
  git -c core.quotePath=false ls-files --cached --others --exclude-standard -- "$@" | while IFS= read -r file; do
    if [ -f "$file" ]; then echo "$file"; fi
  done
}

# The files of the baseline, also under the names that they were moved to.
{
  git -c core.quotePath=false ls-tree -r --name-only "$baseline"
  git -c core.quotePath=false log --reverse --format= --name-status --find-renames --diff-filter=R "$baseline..HEAD"
} | awk -F '\t' 'NF == 1 { old[$1]; print } NF == 3 && $2 in old { old[$3]; print $3 }' >"$work/baseline"

# lint_module lints the Go module in the current directory. In the files of the baseline, only the
# findings of the compiler, go vet, staticcheck and unused count, without their optional rules.
lint_module() {
  "$root/.tools/golangci-lint" run --config "$root/.golangci.yaml" --issues-exit-code=0 --uniq-by-line=false --show-stats=false \
    --output.text.path="$work/found" --output.text.print-issued-lines=false ./... || return
  awk -F : 'NR == FNR { old[$0]; next }
    $1 in old && (!/\((typecheck|govet|staticcheck|unused)\)$/ || $4 ~ /^ (shadow|nilness|QF[0-9]+)$/) { next }
    { print; found = 1 }
    END { exit found }' "$work/baseline" "$work/found"
}

golangci() {
  failed=0
  (GOFLAGS=${LINT_GOFLAGS:-${GOFLAGS:-}} && export GOFLAGS && lint_module) || failed=1
  for module in $(files '*/go.mod' ':!tools/lint'); do
    (cd "${module%go.mod}" && lint_module) || failed=1
  done
  return $failed
}

# tools/npm.sh also installs Node and the client's dependencies, whose types ESLint reads.
npm() { sh tools/npm.sh --prefix "$root/tools/lint" "$@"; }

eslint() {
  if ! cmp -s tools/lint/package-lock.json tools/lint/node_modules/.installed; then
    npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error || return
    cp tools/lint/package-lock.json tools/lint/node_modules/.installed
  fi
  set --
  files '*.ts' '*.tsx' '*.mts' '*.cts' '*.js' '*.mjs' '*.cjs' | grep -vxFf "$work/baseline" >"$work/scripts"
  while IFS= read -r file; do set -- "$@" "$file"; done <"$work/scripts"
  npm run --silent lint -- "$@"
}

case ${1:-} in
golangci | eslint) "$1" ;;
*)
  echo "usage: run.sh golangci|eslint" >&2
  exit 2
  ;;
esac
