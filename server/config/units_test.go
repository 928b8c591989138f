package config

import (
	"reflect"
	"strings"
	"testing"
)

// loadBoth loads one setting from the environment and with FromVars, which must agree.
func loadBoth(t *testing.T, name, value string) (Config, error) {
	t.Helper()
	t.Setenv(name, value)
	want, wantErr := load(t)
	got, err := FromVars(map[string]string{"SERVICE_DID": "did:web:chat.test", name: value})
	if err == nil {
		err = got.Complete()
	}
	if err == nil {
		err = got.Check()
	}
	if (err == nil) != (wantErr == nil) || err == nil && !reflect.DeepEqual(got, want) {
		t.Fatalf("%s=%s: FromVars gives %+v, %v; the environment gives %+v, %v", name, value, got, err, want, wantErr)
	}
	return got, err
}

func TestValuesAsPeopleTypeThem(t *testing.T) {
	for clean, typed := range map[string][]string{
		"ENABLE_ACTOR_SYSTEM=true":       {"TRUE", "True", " true\r"},
		"WEB_PUSH=false":                 {"FALSE", "False"},
		"BACKUP_DAYS=14":                 {"14d", "14 days", "2 weeks"},
		"MAX_MEMBERS=50":                 {" 50 "},
		"MAX_MEMBERS=1000":               {""},
		"TRUSTED_PROXIES=::1,10.0.0.1":   {"::1,10.0.0.1"},
		"MAX_UPLOAD_BYTES=100000000":     {"100MB", "100 MB", "100mb", "100M", "0.1GB", "100_000_000", "100000000B"},
		"UPLOAD_QUOTA_BYTES=1610612736":  {"1.5GiB", "1536Mi", "1536 mib"},
		"MESSAGE_QUOTA_BYTES=4100000000": {"4.1GB"},
		"MESSAGE_RETENTION=2160h":        {"90d", "90D", "90 days", "3 months", "3mo", "12w6d", "12 weeks 6 days", "2160H", " 2160h "},
		"MESSAGE_RETENTION=8760h":        {"1y", "1 Year"},
		"ACTOR_IDLE_TIMEOUT=1h30m":       {"1.5 hours", "90min", "1h 30m", "5400 s"},
	} {
		name, value, _ := strings.Cut(clean, "=")
		t.Run(clean, func(t *testing.T) {
			want, err := loadBoth(t, name, value)
			if err != nil {
				t.Fatal(err)
			}
			for _, value := range typed {
				if got, err := loadBoth(t, name, value); err != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("%q means something else: %v", value, err)
				}
			}
		})
	}
}

func TestAmbiguousValuesAreRefused(t *testing.T) {
	for name, values := range map[string][]string{
		"UPLOAD_TOTAL_BYTES":  {"1,5GB", "1,000MB", "MB", "-1MB", "1.5", "100 MBit", "99999PB", "9999PB"},
		"MESSAGE_RETENTION":   {"90", "3M", "d", "1d 2", "-1d", "1,5d", "300y", " "},
		"BACKUP_DAYS":         {"6m", "36h", "1.5", "-24h"},
		"MAX_MEMBERS":         {"1k"},
		"ENABLE_ACTOR_SYSTEM": {""},
	} {
		t.Run(name, func(t *testing.T) {
			for _, value := range values {
				if _, err := loadBoth(t, name, value); err == nil || !strings.HasPrefix(err.Error(), name) {
					t.Errorf("%q: got %v, want an error that names the setting", value, err)
				}
			}
		})
	}
}
