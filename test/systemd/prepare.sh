#!/bin/sh
# Usage, as root on Debian or Ubuntu: prepare.sh
#
# Puts what the tests need into .tools/systemd, once: a Debian, Pebble, and the programs and scripts of release 0.7.
set -eu
cd "$(dirname "$0")/../.."
dir=$PWD/.tools/systemd
packages=systemd,systemd-sysv,dbus,ca-certificates,curl,iproute2,nginx-light,caddy,procps,make,libatomic1

[ "$(id -u)" = 0 ] || {
	echo "prepare.sh: systemd-nspawn needs root" >&2
	exit 1
}
if ! { command -v debootstrap && command -v systemd-nspawn && command -v ip; } >/dev/null; then
	apt-get update -qq
	DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends debootstrap debian-archive-keyring systemd-container iproute2
fi
mkdir -p "$dir"

if [ "$(cat "$dir/debian.packages" 2>/dev/null)" != $packages ]; then
	# Without a Debian mirror in this machine's sources, debootstrap uses its own default.
	# shellcheck disable=SC2016 # a field of apt
	mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
	rm -rf --one-file-system "$dir/debian" "$dir/debian.packages"
	unshare --mount debootstrap --variant=minbase --include=$packages bookworm "$dir/debian" ${mirror:+"$mirror"}
	echo $packages >"$dir/debian.packages"
fi

ln -sfn "$(CGO_ENABLED=0 sh tools/pebble.sh)" "$dir/pebble"

if [ ! -e "$dir/0.7" ]; then
	rm -rf "$dir/source"
	mkdir "$dir/source"
	git archive 81a34f25 | tar -x -C "$dir/source"
	(
		cd "$dir/source"
		CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags="-s -w -X catbird/server/telemetry.version=0.7.0" \
			-o release/ ./cmd/catbird-server ./cmd/catbirdctl
		mv deploy release/
	)
	mv "$dir/source/release" "$dir/0.7"
	rm -r "$dir/source"
fi
