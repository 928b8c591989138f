#!/bin/sh
# Usage, as root in an unpacked release: sh deploy/install.sh [SETTING=value]...
#
# Installs or upgrades Catbird as a systemd service, and restarts it. The given settings replace those in
# /etc/catbird/catbird.env. All others and the data stay. If the server does not start, the script puts every file
# back. DESTDIR is put before every path, and skips the checks of the public address. See docs/host.md.
#
# `make install` passes --programs=DIR first. `catbirdctl set` passes --only-settings to the installed copy of this script.
set -eu
cd "$(dirname "$0")/.."
bin=${DESTDIR-}/usr/local/bin
lib=${DESTDIR-}/usr/local/lib/catbird
units=${DESTDIR-}/etc/systemd/system
settings=${DESTDIR-}/etc/catbird/catbird.env
backups=${DESTDIR-}/var/backups/catbird
ports=$units/catbird-server.service.d/ports.conf
timers='catbird-backup.timer catbird-check.timer catbird-status.timer catbird-watch.timer'
programs=. only_settings='' host='' names='' locked_out='' healthy=1 command='sh deploy/install.sh' me=install.sh
case ${1-} in
--programs=*) programs=${1#*=} command='make install' && shift ;;
--only-settings) programs=$bin only_settings=1 command='catbirdctl set' me=catbirdctl && shift ;;
esac

say() { printf '%s: %s\n' "$me" "$1" >&2; }
fail() {
	say "$1"
	exit 1
}
refuse() { fail "nothing was changed: $1"; }
confirm() {
	printf '%s [y/N] ' "$1"
	read -r answer || echo
	case $answer in [yY] | [yY][eE][sS]) ;; *) refuse "$2" ;; esac
}

# value TEXT NAME prints the value of a setting, without quotes and white space around it.
value() { printf '%s\n' "$1" | sed -n "s/^[[:space:]]*$2[[:space:]]*=//p" | tail -n 1 | sed "s/^[[:space:]\"']*//; s/[[:space:]\"']*\$//"; }
has() { [ -n "$(value "$text" "$1")" ]; }
put() { text=$(printf '%s\n' "$text" | sed "/^[[:space:]]*${1%%=*}[[:space:]]*=/d" && if [ -n "${1#*=}" ]; then printf '%s\n' "$1"; fi); }
needs_certificate() { has SERVICE_DOMAIN && ! value "$text" BEHIND_PROXY_PORT | grep -q '[1-9]'; }
# domain_in TEXT prints SERVICE_DOMAIN without what an address bar adds.
domain_in() { value "$1" SERVICE_DOMAIN | tr '[:upper:]' '[:lower:]' | sed -E 's,^(https?://)?,,; s,\.?(:443)?/*$,,'; }
check() { printf '%s\n' "$text" | "$programs/catbird-server" setup "$@" -; }
# version_in DIR prints the server's version for sort -V, which puts 1.0~rc before 1.0.
version_in() { "$1/catbird-server" version 2>/dev/null | sed -n 's/[-.]dirty$//; s/-/~/; /^[0-9]/p'; }

confirm_downgrade() {
	old=$(version_in "$bin") new=$(version_in "$programs")
	if [ -n "$new" ] && ! printf '%s\n' "$old" "$new" | sort -CV; then
		confirm "$(echo "Catbird $old is installed, and this is the older $new." | tr '~' -) A rollback locks out whoever has opened the newer app. Roll back?" \
			"to change a setting, run catbirdctl set NAME=value"
	fi
}

# put_quoted NAME=VALUE protects the quotes and backslashes that systemd would remove.
put_quoted() {
	case ${1#*=} in
	*[\\\"\']*) put "${1%%=*}=\"$(printf %s "${1#*=}" | sed 's/[\\"]/\\&/g')\"" ;;
	*) put "$1" ;;
	esac
}

# ask_host QUESTIONS
ask_host() {
	{ answers=$(printf '%s\n' "$text" | "$programs/catbird-server" setup "$1" /dev/fd/3 3<&0 <&4); } 4<&0 || refuse "run this again"
	while IFS= read -r line; do
		case $line in '') ;; HOST=*) host=${line#*=} ;; *) put_quoted "$line" ;; esac
	done <<-END
		$answers
	END
}

choose_settings() {
	previous=
	[ ! -e "$settings" ] || previous=$(cat "$settings")
	text=${previous:-$(grep -v '^SERVICE_DID=' deploy/systemd/catbird.env)}
	for setting; do
		name=${setting%%=*}
		case $name in "$setting" | '' | *[!A-Z0-9_]*) fail "write each argument as SETTING=value, with quotes if it has spaces, such as MESSAGE_RETENTION='6 months'" ;; esac
		printf '%s\n' "$help" | grep -qw -- "[$]$name" || has "$name" || fail "$name is not a setting: see docs/settings.md"
		[ "$(printf %s "$setting" | wc -l)" -eq 0 ] || fail "the value of $name has several lines"
		put_quoted "$setting"
		names=${names:+$names, }$name
	done
	has SERVICE_DOMAIN || has SERVICE_DID || has DEV_TOKENS || fail "name your domain: $command SERVICE_DOMAIN=chat.example.org"
	domain=$(domain_in "$previous")
	if [ -n "$domain" ] && [ "$domain" != "$(domain_in "$text")" ]; then
		confirm "Browsers keep their messages and keys only for $domain. Change the domain?" "see docs/troubleshooting.md"
	fi
	if needs_certificate && ! has ACME_CA; then
		confirm "The certificate comes from Let's Encrypt. Do you accept its terms, https://letsencrypt.org/repository/ ?" \
			"answer yes, or set ACME_CA, or BEHIND_PROXY_PORT if your own proxy provides HTTPS"
		put ACME_CA=letsencrypt
	fi
}

check_machine() {
	check settings || refuse "correct the setting in the arguments or in $settings"
	pid=$(systemctl show --property=MainPID --value catbird-server)
	if ! check ports --replaces="$pid"; then
		if [ "$(systemctl is-active catbird-server)" = activating ]; then
			disable
			fail "the installed server kept failing and would have taken that port, so it is now disabled"
		fi
		refuse "Catbird needs that port"
	fi
	# A fault of DNS must not keep a running server from being upgraded. The status at the end reports it.
	if [ -z "${DESTDIR-}" ] && { [ "$pid" = 0 ] || [ "$domain" != "$(domain_in "$text")" ]; } && ! check domain; then
		confirm "Nobody can connect until the domain leads here. Install anyway?" "run this again when the domain leads here"
	fi
}

# back_up uses the installed release, before the new one migrates the database.
back_up() {
	if [ -n "$(value "$previous" DATABASE_URL)" ]; then
		say "this script does not back up PostgreSQL: see docs/postgresql.md"
		return
	fi
	echo "Making a backup before the upgrade."
	if [ -e "$units/catbird-backup.service" ]; then
		systemctl start catbird-backup.service
	else # Release 0.4 has no such unit. With this name, the file expires like the later backups.
		install -d -m 0700 "$backups" && systemd-run --quiet --collect --unit=catbird-backup --service-type=oneshot \
			--setenv=DATA_DIR=/var/lib/catbird --property=EnvironmentFile="$settings" \
			"$bin/catbird-server" backup "$backups/nightly-$(date -u +%Y%m%d-%H%M%S).db"
	fi || confirm "The backup, or its copy to a bucket, has failed. Upgrade without one?" "journalctl -u catbird-backup says why the backup has failed"
}

# each_file COMMAND calls COMMAND TARGET MODE SOURCE for every file that the script installs.
each_file() {
	if [ -z "$only_settings" ]; then
		for file in catbird-server catbirdctl; do "$1" "$bin/$file" 0755 "$programs/$file"; done
		for file in deploy/systemd/*.service deploy/systemd/*.timer; do "$1" "$units/${file##*/}" 0644 "$file"; done
		for file in deploy/install.sh deploy/uninstall.sh deploy/systemd/ports.conf deploy/systemd/catbird.env; do "$1" "$lib/$file" 0644 $file; done
	fi
	if has SERVICE_DOMAIN; then "$1" "$ports" 0644 deploy/systemd/ports.conf; fi
	printf '%s\n' "$text" | "$1" "$settings" 0600 /dev/stdin
}
# After stage, replacing a file and putting it back need no space on the disk.
stage() {
	(umask 022 && mkdir -p "${1%/*}")
	install -m "$2" "$3" "$1.install-new"
	[ ! -e "$1" ] || ln "$1" "$1.install-old"
}
replace() { mv -f "$1.install-new" "$1"; }
put_back() {
	[ ! -e "$1.install-new" ] || return 0
	if [ -e "$1.install-old" ]; then mv -f "$1.install-old" "$1"; else rm -f "$1"; fi
}
clean() { rm -f "$1.install-new" "$1.install-old"; }

disable() { for unit in $timers catbird-server; do systemctl disable --quiet --now "$unit" 2>/dev/null || true; done; }

# await CHECK SECONDS fails if the server exits, or the time is over, before the check passes. After an exit, systemd
# waits five seconds until it starts the server again, so the loop cannot miss one.
await() {
	deadline=$(($(date +%s) + $2))
	until check "$1" 2>/dev/null; do
		sleep 1
		systemctl is-active --quiet catbird-server && [ "$(date +%s)" -lt $deadline ] || return
	done
}
start() { systemctl daemon-reload && systemctl start catbird-server && await ready 300; }
log() { journalctl --unit=catbird-server --since="@$started" --priority="$1" --output=cat --no-pager | sed '/database migrated/d' | tail -n 20; }

# undo leaves either the previous server running, or nothing enabled.
undo() {
	trap '' HUP INT PIPE TERM
	set +e
	systemctl stop catbird-server
	log info
	[ "$pid" != 0 ] || disable
	each_file put_back
	each_file clean
	text=$previous
	if [ "$pid" = 0 ]; then
		systemctl daemon-reload
		fail "the server has not started, so the files are as before, and nothing is enabled: correct what its log names, and run this again"
	fi
	if start || systemctl is-active --quiet catbird-server; then # it may be waiting for its database
		fail "the server has not started, so it runs with the previous programs and settings again: correct what its log names, and run this again"
	fi
	disable
	fail "the server starts with neither the new nor the previous programs and settings, so it is now disabled: correct what its log names, and run this again"
}

# backups_in TEXT prints the directory of the backups, without symbolic links.
backups_in() { dir=$(value "$1" BACKUP_DIR) && readlink -m -- "${dir:-$backups}"; }
report_old_backups() {
	old=$(backups_in "$previous")
	set -- "$old"/nightly-*.db
	if [ -e "$1" ] && [ "$old" != "$(backups_in "$text")" ]; then
		say "the earlier backups stay in $old, and no longer expire: they have the server's keys, so delete them when you no longer need them"
	fi
}

command -v systemctl >/dev/null || fail "this machine has no systemd: use the image, or run ./catbird-server yourself"
[ -n "${DESTDIR-}" ] || [ "$(id -u)" = 0 ] || fail "run this as root"
help=$("$programs/catbird-server" serve --help) || fail "run make install in a clone, or use an unpacked release for this machine's platform"
confirm_downgrade
choose_settings "$@"
check_machine
if [ -t 0 ] && [ -z "$previous" ]; then
	ask_host ask
elif [ -t 0 ] && [ -z "$only_settings" ]; then
	ask_host backups
fi
if [ -e "$bin/catbird-server" ] && [ -n "$previous" ] && ! cmp -s "$programs/catbird-server" "$bin/catbird-server"; then back_up; fi

trap 'exit 1' HUP INT PIPE TERM
trap 'each_file clean' EXIT
each_file clean
each_file stage
started=$(date +%s)
trap undo EXIT
[ ! -e "$units/catbird-server.service" ] || systemctl stop catbird-server
started=$(date +%s)
each_file replace
start
systemctl enable --quiet catbird-server
trap - EXIT
each_file clean

await settled 60 || true
log warning | sed '/no account is allowed/d' # the host is allowed next, and the status says if nobody is
if [ -n "$host" ] && ! CATBIRD_ENV_FILE=$settings "$bin/catbirdctl" allow --may-invite "$host"; then
	locked_out=1
fi
systemctl start catbird-backup.service || true # the status reports a failure
# A change of settings leaves a timer off that the operator has turned off.
if [ -z "$only_settings" ] || [ "$pid" = 0 ]; then
	for timer in $timers; do systemctl enable --quiet --now "$timer"; done
fi
[ -n "${DESTDIR-}" ] || "$bin/catbirdctl" status || healthy=''
[ -z "$only_settings" ] || echo "Changed $names."
[ -z "$healthy" ] || echo "Catbird is running. To follow its log: journalctl -fu catbird-server"
report_old_backups
[ -z "$locked_out" ] || say "you cannot sign in yet, because $host could not be allowed: check your handle, and run catbirdctl allow --may-invite HANDLE"
if [ -z "$healthy" ]; then
	[ -n "$only_settings" ] || fail "the server is installed and running, but needs your attention: do what the lines above say, and check with catbirdctl status"
	echo "Catbird is running with the new settings. The lines marked PROBLEM need your attention."
fi
[ -n "$previous$locked_out" ] || ! has SERVICE_DOMAIN || echo "Open https://$(domain_in "$text") and sign in."
