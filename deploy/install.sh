#!/bin/sh
# Usage, as root in an unpacked release: sh deploy/install.sh [SETTING=value]...
#
# Installs or upgrades Catbird as a systemd service, and restarts it. The given settings replace those in
# /etc/catbird/catbird.env, unless the server does not start with them. All others and the data stay. DESTDIR is put
# before every path. See docs/install.md.
set -eu
cd "$(dirname "$0")/.."
bin=${DESTDIR-}/usr/local/bin
units=${DESTDIR-}/etc/systemd/system
settings=${DESTDIR-}/etc/catbird/catbird.env

fail() {
	printf 'install.sh: %s\n' "$1" >&2
	exit 1
}
confirm() {
	printf '%s [y/N] ' "$1"
	read -r answer || echo
	case $answer in [yY] | [yY][eE][sS]) ;; *) fail "nothing was changed: $2" ;; esac
}
# value TEXT NAME prints the value of a setting.
value() { printf '%s\n' "$1" | sed -n "s/^$2=//p" | tail -n 1; }
has() { [ -n "$(value "$text" "$1")" ]; }
put() { text=$(printf '%s\n' "$text" | sed "/^${1%%=*}=/d" && if [ -n "${1#*=}" ]; then printf '%s\n' "$1"; fi); }
needs_certificate() { has SERVICE_DOMAIN && ! value "$text" BEHIND_PROXY_PORT | grep -q '[1-9]'; }
save() {
	(umask 077 && printf '%s\n' "$1" >"$settings.new")
	mv "$settings.new" "$settings"
}
log() { journalctl --unit=catbird-server --since="@$started" --output=cat --no-pager; }
logged() { log | grep -Eq "$1"; }
# domain_in TEXT prints SERVICE_DOMAIN without what an address bar adds.
domain_in() { value "$1" SERVICE_DOMAIN | tr '[:upper:]' '[:lower:]' | sed -E 's,^ *(https?://)?,,; s,\.?(:443)?/* *$,,'; }
# restart fails if the server exits before it is ready.
restart() {
	systemctl stop catbird-server
	started=$(date +%s)
	systemctl start catbird-server || return
	# After an exit, systemd waits five seconds until it starts the server again, so this loop cannot miss one.
	for _ in $(seq 30); do
		sleep 1
		systemctl is-active --quiet catbird-server || return
		logged 'node ready' || continue
		if ! needs_certificate || logged 'new certificate|certificate loaded|cannot update the certificate'; then break; fi
	done
	systemctl is-active --quiet catbird-server
}

command -v systemctl >/dev/null || fail "this machine has no systemd: use the image, or run ./catbird-server yourself"
[ -n "${DESTDIR-}" ] || [ "$(id -u)" = 0 ] || fail "run this as root"
help=$(./catbird-server serve --help) || fail "use an unpacked release for this machine's platform"

previous=
[ ! -e "$settings" ] || previous=$(cat "$settings")
text=${previous:-$(grep -v '^SERVICE_DID=' deploy/systemd/catbird.env)}
for setting; do
	name=${setting%%=*}
	case $name in "$setting" | '' | *[!A-Z0-9_]*) fail "write each argument as SETTING=value, such as SERVICE_DOMAIN=chat.example.org" ;; esac
	printf '%s\n' "$help" | grep -qw -- "[$]$name" || fail "$name is not a setting: see docs/settings.md"
	[ "$(printf %s "$setting" | wc -l)" -eq 0 ] || fail "the value of $name has several lines"
	# systemd would remove quotes and backslashes.
	case ${setting#*=} in *[\\\"\']*) setting="$name=\"$(printf %s "${setting#*=}" | sed 's/[\\"]/\\&/g')\"" ;; esac
	put "$setting"
done
has SERVICE_DOMAIN || has SERVICE_DID || has DEV_TOKENS || fail "name your domain: sh deploy/install.sh SERVICE_DOMAIN=chat.example.org"
domain=$(domain_in "$previous")
if [ -n "$domain" ] && [ "$domain" != "$(domain_in "$text")" ]; then
	confirm "Browsers keep their messages and keys only for $domain. Change the domain?" "see docs/domain.md"
fi
if needs_certificate && ! has ACME_CA; then
	confirm "The certificate comes from Let's Encrypt. Do you accept its terms, https://letsencrypt.org/repository/ ?" \
		"answer yes, or set ACME_CA, or BEHIND_PROXY_PORT if your own proxy provides HTTPS"
	put ACME_CA=letsencrypt
fi

install -d -m 0755 "$bin" "$units" "$(dirname "$settings")"
# A full disk must not leave half a program.
trap 'rm -f "$bin/catbird-server.new" "$bin/catbirdctl.new"' EXIT
for program in catbird-server catbirdctl; do install -m 0755 $program "$bin/$program.new"; done
for program in catbird-server catbirdctl; do mv "$bin/$program.new" "$bin/$program"; done
save "$text"
install -m 0644 deploy/systemd/*.service deploy/systemd/*.timer "$units/"
if has SERVICE_DOMAIN; then
	install -D -m 0644 deploy/systemd/ports.conf "$units/catbird-server.service.d/ports.conf"
fi

systemctl daemon-reload
systemctl enable --quiet --now catbird-check.timer
systemctl enable --quiet catbird-server
running=true
restart || running=false
log | sed '/database migrated/d' | tail -n 20

if ! $running; then
	advice="correct what its log names, and run this again"
	if [ -n "$previous" ] && [ "$previous" != "$text" ]; then
		wanted=$text text=$previous
		save "$previous"
		if restart; then fail "the server does not start with the new settings, so it has the previous ones again: $advice"; fi
		save "$wanted" # It may correct one of several mistakes.
	fi
	fail "the server has stopped: $advice"
fi
if logged 'cannot update the certificate' && ! logged 'new certificate|certificate loaded'; then
	fail "the server is running, but has no certificate yet: its log says why"
fi
echo "Catbird is running. To follow its log: journalctl -fu catbird-server"
