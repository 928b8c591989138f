package setup

import (
	"errors"
	"io"
	"strings"
	"testing"

	"catbird/internal/disk"
	"catbird/server/config"
)

func TestASmallDiskIsPointedOut(t *testing.T) {
	vars := map[string]string{"PRIVATE_SERVICE": "true", "OPERATOR_CONTACT": "Al", "BACKUP_SHARE_FILES": "true", "BACKUP_SAME_DISK": "true"}
	for free, want := range map[int64]string{16e9: "A year would not fit", 12e9: "about 219 days", 2e9: "Not even 30 days"} {
		var shown strings.Builder
		got, err := askWithSpace(strings.NewReader("\n\n\n"), &shown, vars, disk.Space{Size: 20e9, Free: free})
		if err != nil || got != "" || !strings.Contains(shown.String(), want) {
			t.Errorf("got %q, %v; want no setting, and %q in:\n%s", got, err, want, &shown)
		}
	}
}

func TestAskWhereBackupsGo(t *testing.T) {
	const otherDisk = "/dev/backups"
	dir := t.TempDir()
	lines := strings.NewReplacer("|", "\n").Replace
	for name, c := range map[string]struct{ given, typed, want, shown string }{
		"no answer":      {"", "|", "", "status reports a problem"},
		"the same disk":  {"", " Here|", "BACKUP_SAME_DISK=true|", "same disk as the data"},
		"another disk":   {"", "backups|" + dir + "/new|" + otherDisk + "|", "BACKUP_DIR=" + otherDisk + "|", "mount the other disk"},
		"answered":       {"BACKUP_SAME_DISK=true", "", "", ""},
		"a bucket":       {"BACKUP_S3_BUCKET=backups", "", "", ""},
		"on other disks": {"BACKUP_DIR=" + otherDisk, "", "", ""},
		"PostgreSQL":     {"DATABASE_URL=postgresql://127.0.0.1:1/catbird", "", "", ""},
	} {
		var shown strings.Builder
		got, err := AskBackups(strings.NewReader(lines(c.typed)), &shown, config.ParseEnvFile(lines("DATA_DIR="+dir+"|BACKUP_DIR="+dir+"|"+c.given)))
		if err != nil || got != lines(c.want) || !strings.Contains(shown.String(), c.shown) {
			t.Errorf("%s: got %q, %v; want %q, and %q in:\n%s", name, got, err, c.want, c.shown, &shown)
		}
	}
	vars := map[string]string{"DATA_DIR": dir, "BACKUP_DIR": dir}
	if got, err := Ask(strings.NewReader(lines("|||here||")), io.Discard, vars); err != nil || got != "BACKUP_SAME_DISK=true\n" {
		t.Errorf("a first installation: got %q, %v", got, err)
	}
}

func TestAsk(t *testing.T) {
	const alice = "OPERATOR_CONTACT=@alice.example.org|"
	lines := strings.NewReplacer("|", "\n").Replace
	for name, c := range map[string]struct{ given, typed, want, shown string }{
		"the defaults": {"BACKUP_SHARE_FILES=true", "||||", "", "1.2 GB for 30 days, and 15 GB for a year"},
		"a club": {
			"", " @Alice.example.org|Y|https://ntfy.test/a|a year|",
			alice + "PRIVATE_SERVICE=true|HOST=@alice.example.org|ALERT_URL=https://ntfy.test/a|MESSAGE_RETENTION=1 year|", "nothing goes early",
		},
		"mistakes": {"", "alice|alice@example.org|alice.example.org|maybe|no|ntfy.test/a||6m|90|6 months|", alice + "MESSAGE_RETENTION=6 months|", "months or minutes"},
		"private without a handle": {
			"", "|yes||https://bsky.app/profile/alice.example.org||Forever|",
			"PRIVATE_SERVICE=true|" + alice + "HOST=@alice.example.org|MESSAGE_RETENTION=0|", "needs your handle",
		},
		"settings are not asked again": {
			"PRIVATE_SERVICE=1|OPERATOR_CONTACT=Al|ALERT_URL=https://ntfy.test/a|MESSAGE_RETENTION=0", "alice.example.org|", "HOST=@alice.example.org|", "Your handle",
		},
	} {
		var shown strings.Builder
		got, err := askWithSpace(strings.NewReader(lines(c.typed)), &shown, config.ParseEnvFile(lines("BACKUP_SAME_DISK=true|"+c.given)), disk.Space{Size: 1e12, Free: 1e12})
		if err != nil || got != lines(c.want) || !strings.Contains(shown.String(), c.shown) {
			t.Errorf("%s: got %q, %v; want %q, and %q in:\n%s", name, got, err, c.want, c.shown, &shown)
		}
	}
	if _, err := Ask(strings.NewReader("\n"), io.Discard, map[string]string{}); !errors.Is(err, errUnanswered) {
		t.Errorf("at the end of the input: got %v", err)
	}
}
