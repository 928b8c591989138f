#!/bin/sh
# Builds the files of a release into dist/ with GoReleaser, whose name or path is the argument. Run it with
# `make release`. It creates no tag and uploads nothing.
set -eu
cd "$(dirname "$0")/.."
goreleaser=$1

# GoReleaser needs git, even outside a repository.
if ! command -v git >/dev/null; then
	if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
		echo "git is missing: install it" >&2
		exit 1
	fi
	apt-get update -qq
	DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends git
fi

# All files get the time of the commit, so that builds are reproducible.
epoch=${SOURCE_DATE_EPOCH:-$(git log -1 --no-show-signature --format=%ct 2>/dev/null || true)}
case $epoch in '' | *[!0-9]*)
	echo "set SOURCE_DATE_EPOCH to the time of the source, in seconds since 1970" >&2
	exit 1
	;;
esac
format=+%Y-%m-%dT%H:%M:%SZ
RELEASE_TIME=$(date -u -d "@$epoch" $format 2>/dev/null || date -u -r "$epoch" $format) # GNU or BSD
VERSION=$(sh tools/version.sh)
export RELEASE_TIME VERSION SOURCE_DATE_EPOCH="$epoch"

CGO_ENABLED=0 go test -trimpath -vet=off -count=1 -run '^(TestVersionsAgree|TestPackagesHaveTheVersionOfTheChart)$' ./test/release
CGO_ENABLED=0 go build -trimpath -buildvcs=false -o .tools/ ./tools/sbom

files=.tools/release-files
rm -rf $files
sh tools/release-documents.sh $files/documents "$VERSION"
cp -R tools/site/dist $files/documents/manual

config=.goreleaser.yaml
if [ -n "${THIS_PLATFORM:-}" ]; then
	target=$(grep -o "$(go env GOOS)_$(go env GOARCH)_[a-z0-9.]*" $config) || {
		echo "releases do not support this platform" >&2
		exit 1
	}
	sed "s/targets: .*/targets: [$target]/" $config >.tools/goreleaser.yaml
	config=.tools/goreleaser.yaml
fi

# Parallel builds would add the binaries to an archive in the order in which they finish.
"$goreleaser" release --snapshot --clean --parallelism=1 --config=$config
rm -r dist/*/ dist/artifacts.json dist/config.yaml dist/metadata.json
ls dist/*
