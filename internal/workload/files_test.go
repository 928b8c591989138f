package workload

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Events are read from a file that is created later and grows.
func TestFollowEvents(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events")
	write := func(text string) {
		f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteString(text); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	got := make(chan string, 10)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- FollowEvents(ctx, path, func(_ time.Time, text string) { got <- text }) }()

	write(`{"time":"2026-01-02T03:04:05Z","text":"one"}` + "\n" + `{"time":"2026-01-02T03:04:05Z",`)
	if text := <-got; text != "one" {
		t.Errorf("read %q", text)
	}
	write(`"text":"two"}` + "\nnonsense\n\n" + strings.Repeat("x", 2*maxLine) + "\n" + `{"text":"no time"}` + "\n" + `{"time":"2026-01-02T03:04:05Z","text":"three"}` + "\n")
	if a, b := <-got, <-got; a != "two" || b != "three" {
		t.Errorf("read %q and %q", a, b)
	}
	write(`{"time":"2026-01-02T03:04:05Z","text":"without an end"}`)
	cancel()
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "3 lines") {
		t.Errorf("the bad lines: %v", err)
	}
	if text := <-got; text != "without an end" {
		t.Errorf("read %q", text)
	}
}

func TestUnreadableEventsFile(t *testing.T) {
	if err := FollowEvents(t.Context(), t.TempDir(), func(time.Time, string) {}); err == nil {
		t.Error("a directory is read for events")
	}
}

// A run reads its events file and ignores older events.
func TestRunReadsEvents(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events")
	lines := fmt.Sprintf("{\"time\":%q,\"text\":\"before\"}\n{\"time\":%q,\"text\":\"later\"}\n",
		time.Now().Add(-time.Hour).Format(time.RFC3339), time.Now().Add(time.Hour).Format(time.RFC3339))
	if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg := newFake().config()
	cfg.EventsFile, cfg.Duration = path, 10*time.Millisecond
	e, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	e.AddEvent(time.Now(), "added")
	r, err := e.Run(t.Context())
	if err != nil || len(r.Events) != 2 || r.Events[0].Text != "added" || r.Events[1].Text != "later" {
		t.Errorf("%+v, %v", r.Events, err)
	}
}

func jwt(claims string) string {
	return "e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c2ln"
}

func TestReadTokens(t *testing.T) {
	a, b, only := jwt(`{"iss":"did:plc:a","exp":2000000000}`), jwt(`{"iss":"did:plc:b","exp":1900000000}`), jwt(`{"iss":"did:plc:b","lxm":"x.sing"}`)
	tokens, err := ReadTokens(strings.NewReader("# comment\n" + a + "\n\n" + b + "\n" + only + "\n"))
	if err != nil {
		t.Fatal(err)
	}
	if len(tokens.DIDs) != 2 || tokens.DIDs[0] != "did:plc:a" || tokens.Expires.Unix() != 1900000000 {
		t.Errorf("%v until %v", tokens.DIDs, tokens.Expires)
	}
	for i, want := range []string{only, b, b} { // the one for the endpoint first, each once if possible
		if token, err := tokens.Token("did:plc:b", "x.sing"); token != want || err != nil {
			t.Errorf("token %d: %s, %v", i, token, err)
		}
	}
	if token, err := tokens.Token("did:plc:b", "x.talk"); token != b || err != nil {
		t.Errorf("a token for another endpoint is used: %s, %v", token, err)
	}
	if _, err := tokens.Token("did:plc:c", "x.sing"); err == nil {
		t.Error("an account without a token has one")
	}
	for _, bad := range []string{"", "# nothing", "abc", "a.b.c", "e30.e30.c2ln", strings.Repeat("x", 2*maxLine)} {
		if _, err := ReadTokens(strings.NewReader(bad)); err == nil || (len(bad) > 5 && strings.Contains(err.Error(), bad)) {
			t.Errorf("%.20q: %v", bad, err)
		}
	}
}
