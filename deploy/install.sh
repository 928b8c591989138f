#!/bin/sh
# Usage, as root in an unpacked release: sh deploy/install.sh [SETTING=value]...
#
# Installs or upgrades Catbird as a systemd service, and restarts it. The given settings replace those in
# /etc/catbird/catbird.env; all others and the data stay. DESTDIR is put before every path. See docs/install.md.
set -eu
cd "$(dirname "$0")/.."
bin=${DESTDIR-}/usr/local/bin
units=${DESTDIR-}/etc/systemd/system
settings=${DESTDIR-}/etc/catbird/catbird.env

fail() {
	printf 'install.sh: %s\n' "$1" >&2
	exit 1
}

command -v systemctl >/dev/null || fail "this machine has no systemd: use the image, or run ./catbird-server yourself"
[ -n "${DESTDIR-}" ] || [ "$(id -u)" = 0 ] || fail "run this as root"
help=$(./catbird-server serve --help) || fail "use an unpacked release for this machine's platform"

if [ -e "$settings" ]; then
	text=$(cat "$settings")
else
	text=$(grep -v '^SERVICE_DID=' deploy/systemd/catbird.env)
fi
for setting; do
	name=${setting%%=*}
	case $name in "$setting" | '' | *[!A-Z0-9_]*) fail "write each argument as SETTING=value, such as SERVICE_DOMAIN=chat.example.org" ;; esac
	printf '%s\n' "$help" | grep -qw -- "[$]$name" || fail "$name is not a setting: see docs/settings.md"
	[ "$(printf %s "$setting" | wc -l)" -eq 0 ] || fail "the value of $name has several lines"
	# systemd would remove quotes and backslashes.
	case ${setting#*=} in *[\\\"\']*) setting="$name=\"$(printf %s "${setting#*=}" | sed 's/[\\"]/\\&/g')\"" ;; esac
	text=$(printf '%s\n' "$text" | sed "/^$name=/d" && printf '%s\n' "$setting")
done
has() { printf '%s\n' "$text" | grep -Eq "^($1)=."; }
has 'SERVICE_DOMAIN|SERVICE_DID|DEV_TOKENS' || fail "name your domain: sh deploy/install.sh SERVICE_DOMAIN=chat.example.org ACME_CA=letsencrypt"

install -d -m 0755 "$bin" "$units" "$(dirname "$settings")"
install -m 0755 catbird-server catbirdctl "$bin/"
(umask 077 && printf '%s\n' "$text" >"$settings.new")
mv "$settings.new" "$settings"
install -m 0644 deploy/systemd/*.service deploy/systemd/*.timer "$units/"
if has SERVICE_DOMAIN; then
	install -D -m 0644 deploy/systemd/ports.conf "$units/catbird-server.service.d/ports.conf"
fi

systemctl daemon-reload
systemctl enable --quiet --now catbird-check.timer
systemctl enable --quiet catbird-server
started=$(date +%s)
systemctl restart catbird-server
sleep 3 # A node with a wrong setting or a taken port exits at once, and systemd restarts it after five seconds.
journalctl --unit=catbird-server --since="@$started" --output=cat --no-pager | sed '/database migrated/d' | tail -n 20
systemctl is-active --quiet catbird-server || fail "the server has stopped: correct the setting that its log names, and run this again"
echo "Catbird is running. To follow its log: journalctl -fu catbird-server"
