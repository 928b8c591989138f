#!/bin/sh
# Builds Pebble, the test authority of Let's Encrypt, and its DNS server, once. Prints the directory that has both,
# and the certificate of Pebble's own API.
set -eu
cd "$(dirname "$0")/.."
module=github.com/letsencrypt/pebble/v2 version=v2.10.3
prefix=$PWD/.tools/pebble-$version

if [ ! -e "$prefix/pebble.minica.pem" ]; then
  GOBIN=$prefix go install "$module/cmd/pebble@$version" "$module/cmd/pebble-challtestsrv@$version"
  certs=$(go env GOMODCACHE)/$module@$version/test/certs
  install -m 0600 "$certs/localhost/cert.pem" "$certs/localhost/key.pem" "$certs/pebble.minica.pem" "$prefix/"
fi
echo "$prefix"
