package config

import (
	"strings"
	"testing"
)

func TestImplausibleValues(t *testing.T) {
	for line, want := range map[string]string{
		"MESSAGE_RETENTION=6m":                    "MESSAGE_RETENTION is only 6 minutes",
		"MESSAGE_RETENTION=6 months":              "",
		"MESSAGE_RETENTION=0":                     "",
		"COMMIT_RETENTION=1m":                     "only 1 minute:",
		"MAX_UPLOAD_BYTES=100":                    "only 100 bytes",
		"MAX_UPLOAD_BYTES=500kB":                  "",
		"UPLOAD_TOTAL_BYTES=20":                   "only 20 bytes",
		"HISTORY_QUOTA_BYTES=0":                   "",
		"BACKUP_DIR=~/backups":                    "whole path",
		"BACKUP_DIR=/disk # comment":              "a line of its own",
		"BACKUP_DIR=/my disk/#1":                  "",
		"DATA_DIR=$HOME/data":                     "whole path",
		"ALERT_URL=https://a.test/hunter2 #phone": "a line of its own",
		"OPERATOR_CONTACT=ask in #club":           "",
	} {
		c, err := FromVars(ParseEnvFile(line))
		got := strings.Join(c.Implausible(), "; ")
		if err != nil || (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %q, %v; want %q", line, got, err, want)
		}
	}
}
