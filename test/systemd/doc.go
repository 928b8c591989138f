// Package systemd tests the installation of a release as its host runs it, under a real systemd.
//
// Each test boots a fresh Debian with systemd-nspawn. The machine has Pebble as its certificate authority, a DNS
// server, nginx and Caddy. It shares a network with the test, which has no route to any other. Run the tests with
// make test STEP=systemd, as root.
package systemd
