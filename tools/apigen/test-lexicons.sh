#!/bin/sh
# Runs the AT Protocol's code generators on the lexicons. Run it with make test STEP=lexicons.
set -eu

lexicons=$PWD/lexicons/blue/catbird/mls
indigo=github.com/bluesky-social/indigo
version=$(go list -m -f '{{.Version}}' $indigo)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

sh tools/npm.sh exec --yes -- @atproto/lex-cli@0.10.18 gen-api --yes "$work/typescript" "$lexicons"/*.json > /dev/null

cd "$work"
# A permission set has no code, and lexgen refuses one.
cp -R "$lexicons" methods
rm methods/authChat.json
go mod init generated
go get "$indigo/cmd/lexgen@$version" "$indigo/lex/util@$version"
go run $indigo/cmd/lexgen --build '[{"package": "mls", "prefix": "blue.catbird", "outdir": "mls", "import": "generated/mls"}]' methods > /dev/null

# Neither generator may skip a lexicon.
for file in methods/*.json; do
	name=$(basename "$file" .json)
	ls "typescript/types/blue/catbird/mls/$name.ts" "mls/mls$name.go" > /dev/null
done

# A record compiles only with the output of a second generator, cbor-gen.
rm mls/mlsdevice.go
go build ./mls
echo "lex-cli and lexgen accept the lexicons"
