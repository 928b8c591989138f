package systemd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"
	"time"
)

const backups = "ls /var/backups/catbird/*.db"

// nextNight makes a timer elapse, and returns when its service has ended.
func nextNight(m *machine, name string) {
	m.t.Helper()
	ended := "systemctl show --property=ExecMainExitTimestampMonotonic --value " + name + ".service"
	m.run("systemctl is-enabled " + name + ".timer; systemctl is-active " + name + ".timer; " + ended + " >/run/ended")
	m.run("mkdir -p /run/systemd/system/" + name + `.timer.d; cd /run/systemd/system/` + name + `.timer.d
		printf '[Timer]\nOnActiveSec=1s\nRandomizedDelaySec=0\nAccuracySec=1ms\n' >soon.conf
		systemctl daemon-reload; systemctl restart ` + name + ".timer")
	m.await(`now=$(` + ended + `); [ $now != 0 ] && [ $now != $(cat /run/ended) ]`)
}

func TestBackupsAreMadeAndPruned(t *testing.T) {
	m := boot(t, usualLifetime)
	m.run(install+direct, running)
	m.run(`cd /var/backups/catbird; mv nightly-*.db mine.db
		for days in $(seq 2 365); do ln mine.db nightly-$(date -ud "-$days days" +%Y%m%d-%H%M%S).db; done`)
	m.fails("catbirdctl status", "PROBLEM +backup")

	nextNight(m, "catbird-backup")
	m.run("catbirdctl status")
	m.run(backups+" | grep -c nightly; ls /var/backups/catbird/mine.db", "^7\n")
	m.run("catbird-server restore --data-dir /var/tmp/practice $("+backups+" | tail -n 1)", "Restored")

	// A backup of a stopped node leaves no file that the node cannot open.
	m.run("systemctl stop catbird-server; systemctl start catbird-backup; systemctl start catbird-server")
	m.await(serving)
}

func TestExpiredCertificateIsReported(t *testing.T) {
	requests := make(chan string, 100)
	host := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- r.URL.Path + " " + string(body)
	}))
	defer host.Close()
	m := boot(t, 20*time.Second)
	check := func(want string) {
		t.Helper()
		_, _ = m.try("systemctl start catbird-status") // it fails while there is a problem
		got := ""
		for len(requests) > 0 {
			got += <-requests + "\n"
		}
		if !regexp.MustCompile(want).MatchString(got) {
			t.Fatalf("the host has received %q, want %s", got, want)
		}
	}
	// Whether so short a lifetime is a problem does not matter here.
	_, _ = m.try(install + direct + "ALERT_URL=" + host.URL + "/alert HEARTBEAT_URL=" + host.URL + "/alive")
	m.run(serving + "; systemctl stop pebble")
	m.await("curl -sS https://chat.example.org 2>&1 | grep expired")

	m.fails("catbirdctl status", "PROBLEM +certificate.*expired")
	m.run("journalctl --priority=warning --unit=catbird-server", "cannot update the certificate")
	m.fails(install, "expired", "needs your attention")
	nextNight(m, "catbird-status")
	check(`(?s)^/alert [^/]*Problem: .*expired`)
	check(`^$`)

	m.run(`sed -i 's/"validityPeriod": 20/"validityPeriod": 7776000/' /etc/pebble.json; systemctl start pebble`)
	restart(m, "new certificate")
	check(`(?s)^/alert .*Resolved: .*\n/alive \n$`)
	check(`^/alive \n$`)
}

func TestLostMachineStaysPrivate(t *testing.T) {
	m := boot(t, usualLifetime)
	m.run(install+direct+private, running)
	m.run("catbirdctl allow " + alice + "; systemctl start catbird-backup; cp $(" + backups + " | tail -n 1) /root/backup.db")
	m.run("echo delete | sh /opt/release/deploy/uninstall.sh --delete-data")

	m.run("/opt/release/catbird-server restore --data-dir /var/lib/private/catbird /root/backup.db", "was private")
	m.run(install+direct, "The service is private, for 1 account", running)
	m.run("catbirdctl allowed", "private", alice)
	m.run("journalctl -u catbird-server | grep -c 'new certificate'", "^1\n")
}
