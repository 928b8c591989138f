#!/bin/sh
# Prints the version of the source, without a v. Binaries, images, archives and the chart use it.
#
#   1.2.3                                     the commit has the tag v1.2.3. Without that tag in the clone:
#                                             1.2.3 is the changelog's newest section, and nothing is unreleased
#   1.2.4-next.20260131120000.g0123456789ab   other commits: next version, time and hash of the commit
#   ….dirty, 1.2.3-dirty                      with uncommitted changes
#   1.2.4-next                                unreleased changes without git
#
# Every version is valid as the tag of an image and as a Kubernetes label.
#
# "version.sh partial" ignores missing files, because the context of an image build has only some.
set -eu
cd "$(dirname "$0")/.."

# The chart has either the latest released version or the next one.
chart=$(sed -n 's/^version: *//p' charts/catbird/Chart.yaml)
released=$(sed -n 's/^## \[*\([0-9][0-9.]*\).*/\1/p' CHANGELOG.md | head -n 1)
next=$chart
if [ "$chart" = "$released" ]; then
	next=${chart%.*}.$((${chart##*.} + 1))
fi

# Ignore a repository in a parent directory, and allow files owned by another user.
GIT_CEILING_DIRECTORIES=$(dirname "$(pwd -P)")
GIT_OPTIONAL_LOCKS=0
export GIT_CEILING_DIRECTORIES GIT_OPTIONAL_LOCKS
run_git() { git -c safe.directory='*' -c core.fileMode=false -c versionsort.suffix=- "$@"; }

is_release() {
	[ "$chart" = "$released" ] && ! sed -n '/^## \[*Unreleased/,/^## \[*[0-9]/p' CHANGELOG.md | grep -qv -e '^## ' -e '^[[:space:]]*$'
}

if ! commit=$(run_git rev-parse --verify --quiet HEAD 2>/dev/null); then
	if is_release; then
		echo "$chart"
	else
		echo "$next-next"
	fi
	exit
fi

changes=$(run_git status --porcelain --untracked-files=all)
if [ "${1-}" = partial ]; then
	changes=$(printf '%s\n' "$changes" | grep -v '^ D' || true)
fi
tag=$(run_git tag --points-at HEAD --sort=-version:refname |
	grep -E '^v(0|[1-9][0-9]*)(\.(0|[1-9][0-9]*)){2}(-[0-9A-Za-z.-]+)?$' | head -n 1 || true)

if [ -n "$tag" ] && [ -z "$changes" ]; then
	echo "${tag#v}"
elif is_release && [ -z "$(run_git tag --list "v$chart")" ]; then
	echo "$chart${changes:+-dirty}"
else
	at=$(TZ=UTC run_git log -1 --no-show-signature --date=format-local:%Y%m%d%H%M%S --format=%cd HEAD)
	echo "$next-next.$at.g$(printf %.12s "$commit")${changes:+.dirty}"
fi
