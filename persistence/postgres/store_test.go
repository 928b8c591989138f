package postgres

import (
	"context"
	"errors"
	"strings"
	"testing"

	"catbird/persistence"
)

// A node can start while the database is down.
func TestOpenWithoutDatabase(t *testing.T) {
	s := openStore(t, "postgresql://nobody@127.0.0.1:1/nothing")
	ctx := timeout(t)
	if err := s.Prepare(ctx); !errors.Is(err, persistence.ErrUnavailable) {
		t.Errorf("prepare: %v, want unavailable", err)
	}
	if _, err := s.Epoch(ctx, "a", "b"); !errors.Is(err, persistence.ErrUnavailable) {
		t.Errorf("epoch: %v, want unavailable", err)
	}
	if err := s.RenewSession(ctx, "x"); !errors.Is(err, persistence.ErrUnavailable) {
		t.Errorf("renew: %v, want unavailable", err)
	}
	if got := s.Stats().Max; got != 12 {
		t.Errorf("the pools have %d connections, want 12", got)
	}
}

func TestOpenRejectsInvalidConfigurations(t *testing.T) {
	for want, cfg := range map[string]Config{
		"URL is required":       {},
		"parse the database":    {URL: "postgresql://host:port-that-is-none/x"},
		"must be at least 3":    {URL: "postgresql://h/x", MaxConnections: 2},
		"a timeout is negative": {URL: "postgresql://h/x", LockTimeout: -1},
	} {
		if _, err := Open(context.Background(), cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
