#!/bin/sh
# Installs Firefox and WebKitGTK, and runs a command in a network namespace that has only loopback.
# Browsers contact their makers by themselves, and cannot do so from there.
set -eu

missing=
need() { command -v "$1" >/dev/null || missing="$missing $2"; }
need "${FIREFOX:-firefox-esr}" firefox-esr
need WebKitWebDriver webkit2gtk-driver
need Xvfb xvfb
need import imagemagick
need pulseaudio pulseaudio
need ip iproute2
# WebKitGTK records with these.
for package in gstreamer1.0-plugins-bad gstreamer1.0-libav; do
  if command -v dpkg >/dev/null && ! dpkg -s $package >/dev/null 2>&1; then missing="$missing $package"; fi
done
if [ -n "$missing" ]; then
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
    echo "install these packages of Debian:$missing (FIREFOX can name another Firefox)" >&2
    exit 1
  fi
  apt-get update -qq
  # shellcheck disable=SC2086
  DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends $missing
fi
FIREFOX=$(command -v "${FIREFOX:-firefox-esr}")
CHROMIUM=$(command -v "${CHROMIUM:-chromium}")
export FIREFOX CHROMIUM

[ "$(id -u)" = 0 ] && as_root= || as_root=--map-root-user
exec unshare --net $as_root sh -c 'ip link set lo up && exec "$@"' sh "$@"
