#!/bin/sh
# Usage, as root: sh deploy/uninstall.sh [--delete-data]
#
# Removes the programs and units that install.sh has installed. The settings, the data and the backups stay, so that
# install.sh can continue with them. --delete-data deletes those in the default directories too.
set -eu
units=/etc/systemd/system
data='/etc/catbird /var/lib/private/catbird /var/lib/private/catbird.old* /var/lib/catbird /var/backups/catbird'

fail() {
	printf 'uninstall.sh: %s\n' "$1" >&2
	exit 1
}

[ "$(id -u)" = 0 ] || fail "run this as root"
case $* in
'') ;;
--delete-data)
	printf 'Delete all messages, files, keys, settings and backups in %s? Type "delete": ' "$data"
	read -r answer || echo
	[ "$answer" = delete ] || fail "nothing was changed"
	;;
*) fail "the only option is --delete-data" ;;
esac

for unit in catbird-watch.timer catbird-status.timer catbird-backup.timer catbird-check.timer \
	catbird-watch.service catbird-status.service catbird-backup.service catbird-check.service catbird-server.service; do
	[ -e "$units/$unit" ] || continue
	systemctl disable --quiet --now "$unit"
	systemctl reset-failed "$unit" 2>/dev/null || true
	rm "$units/$unit"
done
rm -f "$units/catbird-server.service.d/ports.conf" /usr/local/bin/catbird-server /usr/local/bin/catbirdctl
rm -rf /var/lib/catbird-status /usr/local/lib/catbird
rmdir "$units/catbird-server.service.d" 2>/dev/null || true # it may have the operator's own files
systemctl daemon-reload

if [ $# = 0 ]; then
	echo "Catbird is removed. Its settings, data and backups stay in /etc/catbird, /var/lib/catbird and /var/backups/catbird."
else
	# shellcheck disable=SC2086 # a list
	rm -rf $data
	echo "Catbird is removed, with its settings, data and backups. Buckets, PostgreSQL and directories that you chose stay."
fi
