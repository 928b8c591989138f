#!/bin/sh
# Usage: machine.sh ROOT SECONDS
#
# Sets up a machine before it boots. Pebble's certificates last SECONDS. Every name leads to 192.0.2.10.
set -eu
cd "$1"
units=etc/systemd/system
rm $units/multi-user.target.wants/nginx.service $units/multi-user.target.wants/caddy.service
echo 'nameserver 127.0.0.1' >etc/resolv.conf
echo '127.0.0.1 localhost club' >etc/hosts
echo club >etc/hostname
cat opt/pebble/pebble.minica.pem >>etc/ssl/certs/ca-certificates.crt

cat >etc/pebble.json <<END
{"pebble": {
  "listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000",
  "certificate": "/opt/pebble/cert.pem", "privateKey": "/opt/pebble/key.pem", "httpPort": 80, "tlsPort": 443,
  "keyAlgorithm": "ecdsa", "retryAfter": {"authz": 1, "order": 1}, "profiles": {"default": {"validityPeriod": $2}}
}}
END
cat >$units/dns.service <<END
[Service]
ExecStart=/opt/pebble/pebble-challtestsrv -dnsserver=127.0.0.1:53 -management=127.0.0.1:8055 \
  -defaultIPv4=192.0.2.10 -defaultIPv6= -http01= -https01= -doh= -tlsalpn01=
END
cat >$units/pebble.service <<END
[Service]
Environment=PEBBLE_VA_NOSLEEP=1 PEBBLE_AUTHZREUSE=0 PEBBLE_WFE_NONCEREJECT=0
ExecStart=/opt/pebble/pebble -config=/etc/pebble.json -dnsserver=127.0.0.1:53
# Pebble has a new root after each start.
ExecStartPost=/bin/sh -c 'curl -fsS --retry 60 --retry-delay 1 --retry-all-errors https://localhost:15000/roots/0 >>/etc/ssl/certs/ca-certificates.crt'
END
ln -s ../dns.service ../pebble.service $units/multi-user.target.wants/
