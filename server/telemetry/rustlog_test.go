package telemetry

import "testing"

func TestLevelsOfRustLog(t *testing.T) {
	for filter, want := range map[string]string{
		" DEBUG ":                      "debug",
		"off":                          "error",
		"warn,sqlx=debug,ractor=trace": "warn",
		"catbird_server=debug, info":   "debug",
		"catbird_server::actors=trace": "info,actor=trace",
		"sqlx=debug":                   "",
		"loud":                         "",
	} {
		if got := LevelsOfRustLog(filter); got != want {
			t.Errorf("%q: got %q, want %q", filter, got, want)
		}
	}
}
