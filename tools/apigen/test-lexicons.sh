#!/bin/sh
# Runs the AT Protocol's code generators on the lexicons. Run it with make test-lexicons.
set -eu

lexicons=$PWD/lexicons/blue/catbird/mls
indigo=github.com/bluesky-social/indigo
version=$(go list -m -f '{{.Version}}' $indigo)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# Later versions of lex-cli need Node 22.
npx --yes @atproto/lex-cli@0.9.9 gen-api --yes typescript "$lexicons"/*.json > /dev/null

go mod init generated
go get "$indigo/cmd/lexgen@$version" "$indigo/lex/util@$version"
go run $indigo/cmd/lexgen --build '[{"package": "mls", "prefix": "blue.catbird", "outdir": "mls", "import": "generated/mls"}]' "$lexicons" > /dev/null

# Neither generator may skip a lexicon.
for file in "$lexicons"/*.json; do
	name=$(basename "$file" .json)
	[ "$name" != authChat ] || continue # a permission set has no code
	ls "typescript/types/blue/catbird/mls/$name.ts" "mls/mls$name.go" > /dev/null
done

# A record compiles only with the output of a second generator, cbor-gen.
rm mls/mlsdevice.go
go build ./mls
echo "lex-cli and lexgen accept the lexicons"
