package config

import (
	"cmp"
	"strings"
	"testing"
)

// hidden stands for part of a secret, which no error may contain.
const hidden = "hunter2"

// loadVars is like load for the variables in vars.
func loadVars(vars map[string]string) (Config, error) {
	vars["SERVICE_DID"] = cmp.Or(vars["SERVICE_DID"], "did:web:chat.test")
	c, err := FromVars(vars)
	if err != nil {
		return c, err
	}
	return c, cmp.Or(c.Complete(), c.Check())
}

// expectError expects an error that contains want and no secret, or no error if want is empty.
func expectError(t *testing.T, input string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), hidden)) {
		t.Errorf("%q: got %v, want %q", input, err, want)
	}
}

// expectErrors checks each NAME=value, in a cluster, against the text that its error must contain.
func expectErrors(t *testing.T, cases map[string]string) {
	t.Helper()
	for line, want := range cases {
		name, value, _ := strings.Cut(line, "=")
		_, err := loadVars(map[string]string{"CLUSTER_SECRET": validSecret, "DATABASE_URL": "postgresql://db/x", "PUSH_WEBHOOK_SECRET": validSecret, name: value})
		expectError(t, line, err, want)
	}
}

func TestDoubtfulValuesAreRefused(t *testing.T) {
	expectErrors(t, map[string]string{
		"MESSAGE_RETENTION=6m":                    `MESSAGE_RETENTION: 6m can mean months or minutes: write "6 months" or "6 minutes"`,
		"MESSAGE_RETENTION=120 m\n":               "120 months",
		"MESSAGE_RETENTION=1y6m":                  "6 months",
		"MESSAGE_RETENTION=12M":                   `write "12 months"`,
		"MESSAGE_RETENTION=30":                    `write "30 days"`,
		"COMMIT_RETENTION=long":                   "such as 30d, 6 months or 1y",
		"MESSAGE_RETENTION=1.095d":                "1095 or a fraction",
		"COMMIT_RETENTION=1m":                     "1 months",
		"MESSAGE_RETENTION=6 months":              "",
		"MESSAGE_RETENTION=6 minutes":             "",
		"MESSAGE_RETENTION=360s":                  "",
		"MESSAGE_RETENTION=720h0m0s":              "",
		"MESSAGE_RETENTION=0":                     "",
		"ACTOR_IDLE_TIMEOUT=6m":                   "",
		"MAX_UPLOAD_BYTES=100":                    "write 100MB",
		"UPLOAD_TOTAL_BYTES=20":                   "20GB",
		"MAX_UPLOAD_BYTES=100B":                   "",
		"HISTORY_QUOTA_BYTES=0":                   "",
		"BACKUP_DIR=~/backups":                    "whole path",
		"BACKUP_DIR=/disk # comment":              "a line of its own",
		"BACKUP_DIR=/my disk/#1":                  "",
		"ALERT_URL=https://a.test/hunter2 #phone": "a line of its own",
		"OPERATOR_CONTACT=ask in #club":           "",
	})
	_, err := loadVars(map[string]string{"DATA_DIR": "$HOME/data"})
	expectError(t, "DATA_DIR", err, "whole path")
}
