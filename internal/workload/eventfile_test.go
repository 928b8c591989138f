package workload

import (
	"context"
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
		t.Errorf("got event %q, want one", text)
	}
	write(`"text":"two"}` + "\nnonsense\n\n" + strings.Repeat("x", 1<<17) + "\n" + `{"text":"no time"}` + "\n" + `{"time":"2026-01-02T03:04:05Z","text":"three"}` + "\n")
	if a, b := <-got, <-got; a != "two" || b != "three" {
		t.Errorf("got events %q and %q, want two and three", a, b)
	}
	write(`{"time":"2026-01-02T03:04:05Z","text":"without an end"}`)
	cancel()
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "3 lines") {
		t.Errorf("got error %v, want 3 invalid lines", err)
	}
	if text := <-got; text != "without an end" {
		t.Errorf("got event %q, want the line without a newline", text)
	}
}

func TestUnreadableEventsFile(t *testing.T) {
	if err := FollowEvents(t.Context(), t.TempDir(), func(time.Time, string) {}); err == nil {
		t.Error("FollowEvents of a directory succeeded, want an error")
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
	cfg := newFakeServer().config()
	cfg.EventsFile, cfg.Duration = path, 10*time.Millisecond
	e, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	e.AddEvent(time.Now(), "added")
	r, err := e.Run(t.Context())
	if err != nil || len(r.Events) != 2 || r.Events[0].Text != "added" || r.Events[1].Text != "later" {
		t.Errorf("got events %+v, %v; want added and later", r.Events, err)
	}
}
