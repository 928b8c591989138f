package setup

import (
	"errors"
	"io"
	"strings"
	"testing"

	"catbird/server/config"
)

func TestAsk(t *testing.T) {
	const alice = "OPERATOR_CONTACT=@alice.example.org|"
	lines := strings.NewReplacer("|", "\n").Replace
	for name, c := range map[string]struct{ given, typed, want, shown string }{
		"the defaults": {"BACKUP_SHARE_FILES=true", "||||", "MESSAGE_RETENTION=30 days|", "1.2 GB for 30 days, and 15 GB for a year"},
		"a club": {
			"", " @Alice.example.org|Y|https://ntfy.test/a||",
			alice + "PRIVATE_SERVICE=true|HOST=@alice.example.org|ALERT_URL=https://ntfy.test/a|MESSAGE_RETENTION=1 year|", "a year is recommended",
		},
		"mistakes": {"", "alice|alice@example.org|alice.example.org|maybe|no|ntfy.test/a||6m|90|6 months|", alice + "MESSAGE_RETENTION=6 months|", "only 6 minutes"},
		"private without a handle": {
			"", "|yes||https://bsky.app/profile/alice.example.org||Forever|",
			"PRIVATE_SERVICE=true|" + alice + "HOST=@alice.example.org|MESSAGE_RETENTION=0|", "needs your handle",
		},
		"settings are not asked again": {
			"PRIVATE_SERVICE=1|OPERATOR_CONTACT=Al|ALERT_URL=https://ntfy.test/a|MESSAGE_RETENTION=0", "alice.example.org|", "HOST=@alice.example.org|", "Your handle",
		},
	} {
		var shown strings.Builder
		got, err := Ask(strings.NewReader(lines(c.typed)), &shown, config.ParseEnvFile(lines(c.given)))
		if err != nil || got != lines(c.want) || !strings.Contains(shown.String(), c.shown) {
			t.Errorf("%s: got %q, %v; want %q, and %q in:\n%s", name, got, err, c.want, c.shown, &shown)
		}
	}
	if _, err := Ask(strings.NewReader("\n"), io.Discard, map[string]string{}); !errors.Is(err, errUnanswered) {
		t.Errorf("at the end of the input: got %v", err)
	}
}
