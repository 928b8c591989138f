package config

import (
	"maps"
	"slices"
	"testing"
)

func TestShownSettings(t *testing.T) {
	const endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT"
	for _, c := range []struct{ name, value, want string }{
		{"MESSAGE_RETENTION", "", ""},
		{"MESSAGE_RETENTION", "720h", "30 days"},
		{"COMMIT_RETENTION", "", "0s"},
		{"PRIVATE_SERVICE", "1", "true"},
		{"GOSSIP_JOIN", "a:1,b:2", "a:1,b:2"},
		{"MAX_MEMBERS", "", "1000"},
		{"DATABASE_URL", "", ""},
		{"DATABASE_URL", "host=db password=hunter2", "[set]"},
		{"BACKUP_S3_ACCESS_KEY_ID", "hunter2", "[set]"},
		{"ALLOWED_ACCOUNTS", "did:plc:alice", "[set]"},
		{"S3_ENDPOINT", "https://{bucket}.s3.example.org", "https://{bucket}.s3.example.org"},
		{"PLC_URL", "https://u:hunter2@plc.example.org/", "https://[hidden]@plc.example.org"},
		{endpoint, "", ""},
		{endpoint, "http://[::1]:4318/hunter2?key=hunter2", "http://[::1]:4318/[hidden]"},
		{endpoint, "https://u:1234/hunter2@collector", "[set]"},
		{endpoint, "https://u:hunter2", "[set]"},
		{endpoint, "u:hunter2@collector", "[set]"},
	} {
		cfg, err := FromVars(map[string]string{c.name: c.value})
		if got := cfg.Shown()[c.name]; err != nil || got != c.want {
			t.Errorf("%s=%s is shown as %q (%v), want %q", c.name, c.value, got, err, c.want)
		}
	}
	if got, want := slices.Sorted(maps.Keys(new(Config).Shown())), slices.Sorted(slices.Values(Vars())); !slices.Equal(got, want) {
		t.Errorf("shown are %v, want %v", got, want)
	}
}
