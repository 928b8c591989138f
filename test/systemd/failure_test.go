package systemd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Nothing but the failure starts the status check.
func TestFailedNightlyJobsReachTheHost(t *testing.T) {
	alerts := make(chan string, 100)
	host := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		alerts <- string(body)
	}))
	defer host.Close()
	m := boot(t, usualLifetime)
	expect := func(want string) {
		t.Helper()
		m.eventually("the host has an alert", func() bool { return len(alerts) > 0 })
		if got := <-alerts; !strings.Contains(got, want) {
			t.Fatalf("the host has received %q, want %q", got, want)
		}
		m.await("[ $(systemctl is-active catbird-status) != activating ]")
	}
	m.run(install+direct+"ALERT_URL="+host.URL, running)

	m.run("mount --bind -o ro /var/backups/catbird /var/backups/catbird")
	m.fails("systemctl start catbird-backup")
	expect("Problem: The last nightly backup has failed")
	m.run("journalctl --priority=err --unit=catbird-backup", "read-only file system")
	m.run("journalctl --priority=err --unit=catbird-status", "PROBLEM +backup job")
	m.run("umount /var/backups/catbird; systemctl start catbird-backup; systemctl start catbird-status")
	expect(`Resolved: "The last nightly backup`)

	m.run(`mkdir /run/systemd/system/catbird-check.service.d
		printf '[Service]\nExecStart=\nExecStart=/bin/false\n' >/run/systemd/system/catbird-check.service.d/damage.conf; systemctl daemon-reload`)
	m.fails("systemctl start catbird-check")
	expect("Problem: The last nightly check of the data has failed")

	for range 2 {
		m.run("systemctl kill --signal=KILL catbird-server")
		m.await(serving)
	}
	nextNight(m, "catbird-watch")
	expect("Problem: The server keeps crashing")
}
