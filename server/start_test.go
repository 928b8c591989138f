package server

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
)

type unreadyStore struct {
	Store
	attempts []time.Time
	failures int
}

func (s *unreadyStore) Prepare(context.Context) error {
	s.attempts = append(s.attempts, time.Now())
	if len(s.attempts) <= s.failures {
		return persistence.ErrUnavailable
	}
	return nil
}

func TestMigrationRetriesWithBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &unreadyStore{failures: 20}
		if err := migrateWithRetry(t.Context(), s, discardLogger()); err != nil {
			t.Fatal(err)
		}
		if len(s.attempts) != 21 {
			t.Errorf("%d attempts, want 21", len(s.attempts))
		}
		for i := range s.attempts[1:] {
			pause := s.attempts[i+1].Sub(s.attempts[i])
			if pause < minBackoff/2 || pause > maxBackoff {
				t.Errorf("pause %d was %v, want %v to %v", i+1, pause, minBackoff/2, maxBackoff)
			}
		}
		if pause := s.attempts[20].Sub(s.attempts[19]); pause < maxBackoff/2 {
			t.Errorf("the last pause was %v, want at least %v", pause, maxBackoff/2)
		}
	})
}

func TestMigrationStopsAtDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := migrateWithRetry(ctx, &unreadyStore{failures: 1 << 30}, discardLogger())
		if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, persistence.ErrUnavailable) {
			t.Errorf("err = %v, want the cause of the context and the last error", err)
		}
	})
}
