#!/bin/sh
# Runs golangci-lint and ESLint on the files that the baseline commit does not have, including files
# that are not yet added to git. It installs the pinned linters first.
#
# Usage: run.sh [golangci] [eslint]   (default: both)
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

# new_files is like files, but leaves out the files of the baseline.
new_files() {
  sed -n "s|^$(git rev-parse --show-prefix)||p" "$work/baseline" >"$work/old"
  files "$@" | grep -vxFf "$work/old" || [ $? = 1 ]
}

# lint_module lints the Go module in the current directory. golangci-lint analyzes whole packages,
# and reports findings only in the files that a patch names.
lint_module() {
  set -- '*.go' ':(exclude,glob)**/testdata/**'
  for nested in $(files '*/go.mod'); do set -- "$@" ":(exclude)${nested%go.mod}"; done
  new_files "$@" >"$work/go"
  [ -s "$work/go" ] || return 0
  awk '{ print "--- /dev/null\n+++ b/" $0 "\n@@ -0,0 +1 @@\n+" }' "$work/go" >"$work/patch"
  sed 's|^|./|; s|/[^/]*$||' "$work/go" | sort -u |
    xargs "$root/.tools/golangci-lint" run --config "$root/.golangci.yaml" --new-from-patch "$work/patch" --whole-files
}

golangci() {
  # Without inlining and debug information, the linter compiles much faster.
  go -C tools/lint/golangci build '-gcflags=all=-dwarf=false -l' -gcflags=std= -ldflags='-s -w' -o "$root/.tools/" tool || return
  failed=0
  (GOFLAGS=${LINT_GOFLAGS:-${GOFLAGS:-}} && export GOFLAGS && lint_module) || failed=1
  for module in $(files '*/go.mod'); do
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
  new_files '*.ts' '*.tsx' '*.mts' '*.cts' '*.js' '*.mjs' '*.cjs' >"$work/scripts"
  while IFS= read -r file; do set -- "$@" "$file"; done <"$work/scripts"
  [ $# = 0 ] || npm run --silent lint -- "$@"
}

[ $# != 0 ] || set -- golangci eslint
status=0
for linter; do
  case $linter in
  golangci | eslint) "$linter" || status=1 ;;
  *)
    echo "unknown linter $linter: use golangci or eslint" >&2
    exit 2
    ;;
  esac
done
exit $status
