package config

import (
	"maps"
	"strings"
	"testing"

	"filippo.io/age"
)

func TestBackupAndAlertSettings(t *testing.T) {
	key, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	valid := map[string]string{
		"BACKUP_PUBLIC_KEY": " " + key.Recipient().String() + " ", "BACKUP_S3_BUCKET": "backups ", "BACKUP_S3_ENDPOINT": "https://s3.example.org/",
		"BACKUP_S3_ACCESS_KEY_ID": "id", "BACKUP_S3_SECRET_ACCESS_KEY": "hunter2", "ALERT_URL": " https://ntfy.example.org/hunter2 ",
		"S3_ENDPOINT": "https://s3.example.org",
	}
	for change, want := range map[string]string{
		"BACKUP_DAYS=0":                      "",
		"BACKUP_DAYS=-1":                     "BACKUP_DAYS",
		"ALERT_URL=ntfy.example.org/hunter2": "ALERT_URL: must begin",
		"HEARTBEAT_URL=mailto:hunter2":       "HEARTBEAT_URL: must begin",
		"BACKUP_PUBLIC_KEY=":                 "BACKUP_PUBLIC_KEY: is required",
		"BACKUP_PUBLIC_KEY=age1hunter2":      "BACKUP_PUBLIC_KEY: is not a public key",
		"BACKUP_PUBLIC_KEY=" + key.String():  "BACKUP_PUBLIC_KEY: is the secret key",
		"BACKUP_S3_BUCKET=":                  "BACKUP_S3_BUCKET: is required",
		"BACKUP_S3_BUCKET=s3://backups":      "BACKUP_S3_BUCKET: ",
		"S3_BUCKET=backups":                  "another bucket",
		"BACKUP_S3_ENDPOINT=s3.example.org":  "BACKUP_S3_ENDPOINT",
		"BACKUP_S3_ACCESS_KEY_ID=":           "BACKUP_S3_ACCESS_KEY_ID",
		"BACKUP_S3_SECRET_ACCESS_KEY=":       "BACKUP_S3_SECRET_ACCESS_KEY",
	} {
		vars := maps.Clone(valid)
		name, value, _ := strings.Cut(change, "=")
		vars[name] = value
		c, err := FromVars(vars)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := c.validateUpkeep(); err != nil {
			got = err.Error()
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "hunter2") || strings.Contains(got, key.String()) {
			t.Errorf("%s: got %q, want %q", change, got, want)
		}
	}
}
