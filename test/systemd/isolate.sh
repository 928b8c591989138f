#!/bin/sh
# Usage, as root: isolate.sh COMMAND...
#
# Runs a command that boots machines with systemd-nspawn. It gets its own processes, mounts and control group, and a
# network that has only loopback, with 192.0.2.10 as the machine's public address.
set -eu
group=$(findmnt --noheadings --types cgroup2 --output TARGET | head -n 1)
[ -n "$group" ] || {
	echo "isolate.sh: cgroup2 is not mounted" >&2
	exit 1
}
group=$group$(sed -n 's/^0:://p' /proc/self/cgroup)/catbird-test-$$
mkdir "$group"
trap 'find "$group" -depth -type d -delete' EXIT
trap 'exit 1' HUP INT TERM

# shellcheck disable=SC2016 # the inner shells expand them
sh -c 'echo $$ >"$0/cgroup.procs" && exec "$@"' "$group" \
	unshare --net --mount --cgroup --pid --fork --kill-child --mount-proc sh -euc '
		umount --recursive /sys/fs/cgroup
		mount -t sysfs sysfs /sys
		mount -t cgroup2 cgroup2 /sys/fs/cgroup
		mount -t tmpfs tmpfs /run
		ip link set lo up
		ip address add 192.0.2.10/32 dev lo
		"$@"' sh "$@"
