package config

import (
	"slices"
	"strings"
	"testing"
)

func TestMisspelledNames(t *testing.T) {
	for meant, names := range map[string][]string{
		"PRIVATE_SERVICE": {
			"PRIVATE_SERVISE", "PRIVAT_SERVCE", "private_service", "PRIVATE-SERVICE", "PRIVATESERVICE", "SERVICE_PRIVATE",
			"export PRIVATE_SERVICE", "CATBIRD_PRIVATE_SERVICE", "\ufeffPRIVATE_SERVICE",
		},
		"SERVICE_DOMAIN":   {"SERVICE_DOMIAN"},
		"ALLOWED_ACCOUNTS": {"ALLOWED_ACCOUNT"},
		"ACME_CA":          {"AMCE_CA"},
	} {
		for _, name := range names {
			if _, err := CheckNames([]string{name}); err == nil || !strings.Contains(err.Error(), "write "+meant) {
				t.Errorf("%s: got %v, want the advice to write %s", name, err, meant)
			}
		}
	}
}

func TestOtherNamesAreAllowed(t *testing.T) {
	libraries := []string{"GOMEMLIMIT", "AWS_REGION", "OTEL_EXPORTER_OTLP_HEADERS", "PGPASSWORD", "https_proxy", "SSL_CERT_FILE"}
	others := []string{
		"PDS_URL", "PATH", "HOME", "USER", "LOGNAME", "LANG", "SHELL", "INVOCATION_ID", "JOURNAL_STREAM", "STATE_DIRECTORY",
		"SYSTEMD_EXEC_PID", "MEMORY_PRESSURE_WATCH", "LOG_NAMESPACE", "CATBIRD_NODE", ownEnvironment,
		"HOSTNAME", "CATBIRD_CONTAINER", "IMAGE", "VERSION", "DATA_VOLUME", "COMPOSE_PROJECT_NAME",
	}
	if unknown, err := CheckNames(slices.Concat(Vars(), libraries, others)); err != nil || !slices.Equal(unknown, others) {
		t.Errorf("got %v, %v; want %v", unknown, err, others)
	}
}

func TestOnlyTheEnvironmentOfTheUnitIsChecked(t *testing.T) {
	t.Setenv("PRIVATE_SERVISE", "true")
	if err := CheckEnvironment(); err != nil {
		t.Error(err)
	}
	t.Setenv(ownEnvironment, "1")
	if CheckEnvironment() == nil {
		t.Error("got no error in the unit")
	}
}
