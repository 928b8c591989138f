package status

import (
	"context"
	"errors"
	"io/fs"
	"os/exec"
	"strings"
	"time"

	"catbird/server/backups"
	"catbird/server/config"
	"catbird/server/crashes"
	"catbird/server/upkeep"
)

// maxBackupAge allows for the timer's delay and a long backup, but not for a missed night.
const maxBackupAge = 27 * time.Hour

// minCrashes is the number of crashes in an hour from which they count as a problem. A single crash may be a power
// failure.
const minCrashes = 2

func (m *Machine) checkCrashes(now time.Time) []Finding {
	if !crashes.Recorded(m.Settings.Database.DataDir) {
		return nil
	}
	if n := crashes.Since(m.Settings.Database.DataDir, now.Add(-time.Hour)); n >= minCrashes {
		return []Finding{problem("crashes", "The server keeps crashing: %d times in the last hour.", n).advise("It may lack memory. See why with: {long log}")}
	}
	return []Finding{ok("crashes", "The server has not crashed repeatedly in the last hour.")}
}

// databaseUnknown reports whether only the node can show which database it uses. This command may lack the node's
// DATABASE_URL, so it assumes the embedded database only if there are backups of one.
func (m *Machine) databaseUnknown() bool {
	all, _ := backups.List(m.Settings.Backups.Dir, time.Now()) // an error counts as no backups
	return m.Settings.Embedded() && len(all) == 0
}

func (m *Machine) checkSettings() []Finding {
	if m.Invalid != nil {
		return []Finding{problem("settings", "A setting is invalid, so the server ignores it or cannot start again: %s.", strings.ReplaceAll(m.Invalid.Error(), "\n", "; ")).
			advise("Correct it {settings}.")}
	}
	return []Finding{ok("settings", "The settings can be read.")}
}

func (m *Machine) check(ctx context.Context, platform Platform, embedded bool) []Finding {
	found := m.checkSettings()
	found = append(found, checkBackups(&m.Settings.Backups, embedded, time.Now()))
	if platform == Kubernetes && !embedded { // the pods of a cluster run no jobs
		return found
	}
	if embedded && m.Settings.Backups.AtRisk(m.Settings.Database.DataDir) {
		f := problem("backup disk", "The nightly backups are on the same disk as the data, so a failure of that disk loses both.")
		f.routine = true
		found = append(found, f.advise("Set BACKUP_DIR to another disk, or BACKUP_S3_BUCKET, {settings}. If you copy them yourself, set BACKUP_SAME_DISK=true. See docs/backup.md."))
	}
	if b := m.Settings.Backups; embedded && b.Days > 0 && bool(b.Files && !b.ShareFiles) {
		found = append(found, note("backup size", "Every backup has its own copy of all files.").
			advise("To store each file once, set BACKUP_SHARE_FILES=true. If you copy backups yourself, copy all of %s from then on.", b.Dir))
	}
	found = append(found, m.checkEnabled(ctx)...)
	subject := "The last nightly backup"
	if m.Settings.Backups.S3Bucket != "" {
		subject += " with its copy to the bucket"
	}
	job := m.checkJob(ctx, "backup job", upkeep.Backup, subject)
	if len(job) > 0 && job[0].State == OK && (!embedded || m.Settings.Backups.Days == 0) {
		job[0].Text = "The nightly job makes no backup."
	}
	found = append(found, job...)
	found = append(found, m.checkJob(ctx, "data", upkeep.Check, "The last nightly check of the data")...)
	if m.Settings.Alerts.URL == "" {
		found = append(found, note("alerts", "Problems are only written to the log.").advise("To receive them, set ALERT_URL. See docs/host.md."))
	}
	return found
}

func checkBackups(cfg *config.Backups, embedded bool, now time.Time) Finding {
	switch {
	case !embedded:
		return note("backup", "Catbird does not back up PostgreSQL.").advise("Make sure that something else does. See docs/postgresql.md.")
	case cfg.Days == 0:
		return note("backup", "Nightly backups are turned off.").advise("To turn them on, remove BACKUP_DAYS=0.")
	}
	all, err := backups.List(cfg.Dir, now)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return problem("backup", "You may not read %s.", cfg.Dir).advise("{permit}")
	case err != nil:
		return problem("backup", "The backups cannot be listed: %v.", err).advise("Check BACKUP_DIR and its disk.")
	case len(all) == 0:
		return problem("backup", "There is no nightly backup in %s.", cfg.Dir).advise("Make one with: {backup}")
	}
	latest := all[len(all)-1]
	age := now.Sub(latest.Time)
	if age > maxBackupAge {
		return problem("backup", "The last backup is %s old.", span(age)).
			advise("Make one with: {backup}. {schedule}")
	}
	size := backups.FormatSize(latest.Size)
	if cfg.Files && cfg.ShareFiles {
		size += ", besides the shared files"
	}
	f := ok("backup", "The last one is %s old and has %s. %s has %s.", span(age), size, cfg.Dir, Count(len(all), "backup"))
	if cfg.S3Bucket == "" {
		f.State = Note
		return f.advise("They are lost with this machine, unless you copy them. To have that done, set BACKUP_S3_BUCKET. See docs/backup.md.")
	}
	return f
}

// checkEnabled finds a server that runs only until the next boot, or that nothing checks.
func (m *Machine) checkEnabled(ctx context.Context) []Finding {
	if m.Unit == nil {
		return nil
	}
	server, timer := m.Unit(ctx, "catbird-server.service")["UnitFileState"], m.Unit(ctx, "catbird-status.timer")["UnitFileState"]
	const advice = "Turn it on with: systemctl enable --now catbird-server catbird-status.timer catbird-backup.timer catbird-check.timer catbird-watch.timer"
	switch {
	case server == "disabled":
		return []Finding{problem("units", "The server does not start when the machine does.").advise(advice)}
	case timer == "disabled":
		return []Finding{problem("units", "The daily check is turned off, so no alert is sent.").advise(advice)}
	case m.Unit(ctx, "catbird-watch.timer")["UnitFileState"] == "disabled":
		return []Finding{problem("units", "Reports and crashes are sent only once a day.").advise(advice)}
	case server == "enabled":
		return []Finding{ok("units", "The server starts when the machine does.")}
	default:
		return nil
	}
}

// checkJob returns the result of a job's last run. systemd has no result while the job runs, or if the job has not run
// since the machine started.
func (m *Machine) checkJob(ctx context.Context, check string, job upkeep.Job, subject string) []Finding {
	var failed, ended bool
	if m.Unit == nil {
		last := job.Last(m.Settings.Database.DataDir)
		failed, ended = last.Failed, !last.Started.IsZero()
	} else {
		p := m.Unit(ctx, "catbird-"+job.Name+".service")
		failed, ended = p["ActiveState"] == "failed", p["ActiveState"] == "inactive" && strings.Trim(p["ExecMainExitTimestampMonotonic"], "0") != ""
	}
	switch {
	case failed:
		return []Finding{problem(check, "%s has failed.", subject).advise("See why with: {%[1]s log}. Then repeat it with: {%[1]s}", job.Name)}
	case ended:
		return []Finding{ok(check, "%s has succeeded.", subject)}
	default:
		return nil
	}
}

// SystemdUnit returns the properties of a unit of this machine. It returns none without systemd.
func SystemdUnit(ctx context.Context, name string) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	out, _ := exec.CommandContext(ctx, "systemctl", "show", "--property=ActiveState,UnitFileState,ExecMainExitTimestampMonotonic", name).Output()
	return config.ParseEnvFile(string(out))
}
