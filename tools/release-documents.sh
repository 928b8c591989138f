#!/bin/sh
# Usage, in the root of the repository: release-documents.sh DIRECTORY VERSION
#
# Copies the files that are published with the binaries, for operators without a checkout. In the
# copy, the chart, the manifests and docker-compose.yml use the image of VERSION.
set -eu
target=$1 version=$2

for name in LICENSE README.md CHANGELOG.md CONTRIBUTING.md docker-compose.yml \
	charts/catbird deploy docs k8s lexicons clients/typescript/*.md; do
	mkdir -p "$target/$(dirname "$name")"
	cp -RL "$name" "$target/$name"
done
cd "$target"
rm -f deploy/compose/.env # the settings of whoever builds

# Remove temporary files. Only patterns for names are supported.
rules=$(grep -v -e '^#' -e '^$' charts/catbird/.helmignore)
echo "$rules" | while read -r rule; do
	case ${rule%/} in !* | */*)
		echo "charts/catbird/.helmignore: the rule $rule is not supported" >&2
		exit 1
		;;
	esac
	find . -name "${rule%/}" -prune -exec rm -r {} +
done

# stamp FILE BEFORE OLD replaces the pattern OLD with the version, where it follows the pattern BEFORE.
stamp() {
	sed -E "s#($2)$3#\\1$version#" "$1" >"$1.stamped"
	mv "$1.stamped" "$1"
}
number='[0-9]+\.[0-9]+\.[0-9]+'
stamp charts/catbird/Chart.yaml '^version: "?|^appVersion: "?' "$number"
for file in docker-compose.yml deploy/compose/compose.yaml; do stamp $file 'image: [^ ]+:[$][{]VERSION:-' dev; done
find k8s -name '*.yaml' | while read -r file; do
	stamp "$file" '^ +app\.kubernetes\.io/version: |^ +image: [^ ]*catbird:' "$number"
done
