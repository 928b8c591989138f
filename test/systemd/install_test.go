package systemd

import "testing"

const (
	install   = "sh /opt/release/deploy/install.sh "
	install07 = "sh /opt/0.7/deploy/install.sh "
	loopback  = "SERVICE_DOMAIN=chat.example.org PLC_URL=http://127.0.0.1:1 DRAIN_DELAY=0s "
	sameDisk  = "BACKUP_SAME_DISK=true "
	local     = loopback + sameDisk
	defaults  = loopback + "ACME_CA=https://localhost:14000/dir "
	direct    = defaults + sameDisk
	private   = "PRIVATE_SERVICE=true OPERATOR_CONTACT=@alice.example.org "
	alice     = "did:plc:aaaaaaaaaaaaaaaaaaaaaaaa"
	// withTokens lets smoke act as users.
	withTokens = "DEV_TOKENS=true JWT_SECRET=0123456789abcdef0123456789abcdef "
	smoke      = "catbirdctl smoke --url https://chat.example.org --without-health --audience did:web:chat.example.org --jwt-secret 0123456789abcdef0123456789abcdef"

	running   = "Catbird is running"
	untouched = "nothing was changed"
	// withoutApp matches the only problem that status reports for release 0.7, which prepare.sh builds without the app.
	withoutApp = "built without the chat app.*Found 1 problem"
	settings   = " /etc/catbird/catbird.env "

	// installedFiles prints the programs, the settings, the units, and the links that enable them.
	installedFiles = `find /usr/local/bin /etc -path '*catbird*' ! -type d | sort | xargs -r sha256sum`
	serverProcess  = "systemctl show --property=MainPID catbird-server"
	serving        = "curl -fsS https://chat.example.org/health/ready"
	restoreAll     = "for backup in $(" + backups + "); do catbird-server restore --data-dir $(mktemp -d) $backup; done"
	nothingRuns    = `! systemctl list-units --no-legend --state=active,activating 'catbird*' | grep .`
	nothingEnabled = `! find /etc/systemd/system -path '*.wants/catbird*' | grep .`

	// breakRelease creates /opt/broken, whose server passes all checks and does not start.
	breakRelease = `cp -R /opt/release /opt/broken
		printf '#!/bin/sh\n[ "$*" != serve ] || { echo cannot start; exit 1; }\nexec /opt/release/catbird-server "$@"\n' >/opt/broken/catbird-server`
	installBroken = "sh /opt/broken/deploy/install.sh "
)

func TestInstallRebootAndUninstall(t *testing.T) {
	m := boot(t, usualLifetime)
	m.run(install+direct+"PRIVATE_SERVICE=True OPERATOR_CONTACT=\"Al O'Neil\" MAX_UPLOAD_BYTES=100MB MESSAGE_RETENTION=90d", "private", running)
	m.run("catbirdctl allow " + alice)
	m.fails("setpriv --reuid=65534 --regid=65534 --clear-groups catbirdctl allowed", "as root")

	m.powerOff()
	m.powerOn()
	m.await(serving)
	m.run("catbirdctl status")
	m.run("for timer in backup check status watch; do systemctl is-active catbird-$timer.timer; done")
	m.run("systemctl start catbird-check.service")

	const uninstall = "sh /opt/release/deploy/uninstall.sh "
	m.run(uninstall, "stay in")
	m.run(installedFiles, `^\w+  /etc/catbird/catbird.env\n$`)
	m.run(nothingRuns)
	m.run(install, running)
	m.run("catbirdctl allowed", "private", alice)

	m.unchanged(installedFiles, func() { m.fails("echo y | "+uninstall+"--delete-data", untouched) })
	m.run("echo delete | sh /usr/local/lib/catbird/deploy/uninstall.sh --delete-data")
	m.run(`find /etc /usr/local /var/backups /var/lib -name '*catbird*' ! -path '/var/lib/systemd/*'`, "^$")
}

func TestMistakesChangeNothing(t *testing.T) {
	m := boot(t, usualLifetime)
	m.run(install+direct, running)
	m.unchanged(installedFiles+";"+serverProcess, func() {
		m.fails(install+"PRIVATE_SERVICE=true", "OPERATOR_CONTACT", untouched)
		m.fails(install+"MAX_UPLOAD_BYTES=1,5GB", "MAX_UPLOAD_BYTES: .* not a size", untouched)
		m.fails(install+"SERVER_PORT=14000", "SERVER_PORT: port 14000 is in use by pebble", untouched)
		for _, line := range []string{"PRIVATE_SERVISE=true", "export PRIVATE_SERVICE=true", "PRIVATE_SERVICE: true"} {
			m.run("echo '" + line + "' >>" + settings)
			m.fails(install, "write .*PRIVATE_SERVICE", untouched)
			m.run("sed -i '$d'" + settings)
		}
	})

	// The connection ends while the script waits for a server that hangs.
	m.run(breakRelease + "; sed -i 's/echo cannot start/exec sleep 600/' /opt/broken/catbird-server")
	m.unchanged(installedFiles, func() {
		// Under nohup, the script would inherit that the signal is ignored.
		m.fails("env --default-signal=HUP "+installBroken+"& until pgrep -fx 'sleep 600'; do sleep 0.2; done; kill -HUP $!; wait $!", "previous programs and settings again")
	})

	// Only the server can find out that it cannot write there.
	m.unchanged(installedFiles, func() { m.fails(install+"DATA_DIR=/usr/data", "/usr/data", "previous programs and settings again") })
	m.run(serving)

	m.run("printf 'GOMEMLIMIT=900MiB\nMY_NOTE=1\nPRIVATE_SERVISE=true\n' >>" + settings + "; systemctl restart catbird-server")
	m.await("journalctl -u catbird-server | grep 'PRIVATE_SERVISE.*write PRIVATE_SERVICE'")
	m.fails(serving)
	m.fails("catbirdctl status", "PROBLEM +settings.*PRIVATE_SERVISE")
	m.run(install+"PRIVATE_SERVISE=", `^[^\n]*"MY_NOTE" is not a setting`, running)
}

func TestSettingsChangeWithoutTheRelease(t *testing.T) {
	m := boot(t, usualLifetime)
	m.run(install+direct, "deleted after 1 year", running)
	m.run(breakRelease + `; sed -i '2s/.*/[ "$*" != version ] || exec echo 0.5.10/' /opt/broken/catbird-server`)
	m.unchanged(installedFiles+";"+serverProcess, func() {
		m.fails(installBroken+"MAX_MEMBERS=50", `older 0\.5\.10`, untouched, "catbirdctl set")
		m.run("rm -r /opt/release")
		for _, setting := range []string{"MESSAGE_RETENTION=6m", "MAX_UPLOAD_BYTES=100", "BACKUP_DIR=~/backups", "BACKUP_DIR=/disk # comment"} {
			m.fails("catbirdctl set '"+setting+"'", untouched)
		}
	})
	m.unchanged(installedFiles, func() { m.fails("catbirdctl set DATA_DIR=/usr/data", "previous programs and settings again") })
	m.run("catbirdctl set 'MESSAGE_RETENTION=6 months' BACKUP_DAYS=14d", "deleted after 180 days", "Changed MESSAGE_RETENTION, BACKUP_DAYS", running)
	m.fails("catbirdctl set MESSAGE_RETENTION=6 months", "with quotes")
	m.run("systemctl disable catbird-watch.timer; catbirdctl set BACKUP_DIR=/var/backups/other",
		"Found 1 problem", "Changed BACKUP_DIR", "earlier backups stay in /var/backups/catbird,")
}

func TestUnknownHandleIsReportedLast(t *testing.T) {
	m := boot(t, usualLifetime)
	m.run(`printf 'nobody.example.org\nyes\n\n\n' | script -qec 'stty cols 200; `+install+direct+`' /dev/null`,
		"Let yourself in with: catbirdctl allow --may-invite", `you cannot sign in yet[^\n]*\s*$`)
}

func TestFailedInstallLeavesNothing(t *testing.T) {
	m := boot(t, usualLifetime)
	m.run(breakRelease)
	m.fails(installBroken+direct, "cannot start", "nothing is enabled")
	m.run(installedFiles, "^$")
	m.run(nothingRuns)
}

func TestNginxKeepsPort80(t *testing.T) {
	m := boot(t, usualLifetime)
	m.run("systemctl start nginx")
	m.fails(install+direct, "port 80 is in use by nginx.*BEHIND_PROXY_PORT", untouched)
	m.run(installedFiles, "^$")

	// An installed server has lost the port to nginx, and waits for it.
	m.run("systemctl stop nginx")
	m.fails(install07+defaults, withoutApp)
	m.run("systemctl stop catbird-server; systemctl start nginx; systemctl start --no-block catbird-server")
	m.await(`[ "$(systemctl is-active catbird-server)" = activating ]`)
	m.fails(install, "port 80 is in use by nginx", "now disabled")
	m.run(nothingRuns)
	m.run(nothingEnabled)
	m.run("systemctl restart nginx; curl -fsS http://chat.example.org", "Welcome to nginx")
}

func TestUpgradeFromRelease07(t *testing.T) {
	m := boot(t, usualLifetime)
	m.fails(install07+defaults+private, withoutApp)
	m.run("catbirdctl allow " + alice)
	m.run(breakRelease)

	m.unchanged(installedFiles, func() {
		m.fails(installBroken+"MESSAGE_RETENTION=90d", "cannot start", "previous programs and settings again")
	})
	m.run(serving+"; catbird-server version", `0\.7\.0`)

	m.run("mv /var/backups/catbird /var/backups/aside; touch /var/backups/catbird")
	m.unchanged(installedFiles+";"+serverProcess, func() { m.fails(install, "Upgrade without one", untouched) })
	m.run("rm /var/backups/catbird; mv /var/backups/aside /var/backups/catbird")

	m.unchanged("cat"+settings+"/var/lib/catbird/secrets/*.pem | sha256sum", func() {
		m.fails(install, "Making a backup", "PROBLEM +backup disk", "Found 1 problem")
	})
	m.run(`echo here | script -qec 'stty cols 200; `+install+`' /dev/null`, "Where the backups go", running)
	m.run("cmp /opt/release/catbird-server /usr/local/bin/catbird-server")
	m.run("catbirdctl allowed", "private", alice)
	m.run(restoreAll, "Restored")
	m.run("systemctl start catbird-check.service; catbirdctl status")

	m.unchanged(installedFiles, func() { m.fails(install07, `older 0\.7\.0`, untouched) })
	m.fails("echo y | "+install07, withoutApp)
	m.run("catbirdctl allowed", "private", alice)
}

// An early installation lacks the units for backups and alerts, and the setting that shares files between backups.
func TestUpgradeAddsUnits(t *testing.T) {
	m := boot(t, usualLifetime)
	m.fails(install07+defaults+private, withoutApp)
	m.run("catbirdctl allow " + alice)
	m.run(`for job in backup status watch; do systemctl disable --now catbird-$job.timer; rm /etc/systemd/system/catbird-$job.*; done
		systemctl daemon-reload; rm -rf /var/backups/catbird; sed -i /^BACKUP_SHARE_FILES=/d` + settings)

	m.run(install+sameDisk, "Making a backup", "set BACKUP_SHARE_FILES=true", running)
	m.run("for job in backup status watch; do systemctl is-active catbird-$job.timer; done; test ! -e /var/backups/catbird/nightly-files")
	m.run("catbirdctl allowed", "private", alice)
	m.run("catbirdctl set BACKUP_SHARE_FILES=true", "shared files", running)
	m.run(restoreAll, "Restored")
}
