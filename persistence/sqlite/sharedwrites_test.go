package sqlite

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
)

func TestWaitingSignInsShareATransaction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openForTest(t)
		held := mustAcquire(t, s.writers)
		var calls sync.WaitGroup
		var hashes [][]byte
		for i := range byte(maxSharedWrites + 1) {
			hashes = append(hashes, []byte{i})
			calls.Go(func() {
				if _, err := s.AddAccessToken(t.Context(), []byte{i}, "did:plc:a", "", persistence.TokenOrigin{}, time.Hour, 100); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if n := s.writers.stats().Waits; n != 2 {
			t.Errorf("%d transactions wait, want 2", n)
		}
		s.writers.release(held)
		calls.Wait()
		if found, err := s.FindAccessTokens(t.Context(), hashes); len(found) != len(hashes) {
			t.Errorf("found %d of %d tokens: %v", len(found), len(hashes), err)
		}
	})
}

func TestSharedWriteSurvivesTheFailureOfAnother(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(context.CancelFunc) error{
		"error":    func(context.CancelFunc) error { return errors.New("refused") },
		"canceled": func(cancel context.CancelFunc) error { cancel(); return nil },
		"panic":    func(context.CancelFunc) error { panic("bug") },
	} {
		synctest.Test(t, func(t *testing.T) {
			s := openForTest(t)
			held := mustAcquire(t, s.writers)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var calls sync.WaitGroup
			calls.Go(func() {
				defer func() { _ = recover() }()
				if s.writeShared(ctx, name, func(c *conn) error { return errors.Join(startSession(c, "bad"), fail(cancel)) }) == nil {
					t.Errorf("%s: the failed write has succeeded", name)
				}
			})
			synctest.Wait()
			calls.Go(func() {
				if err := s.writeShared(t.Context(), name, func(c *conn) error { return startSession(c, "good") }); err != nil {
					t.Errorf("%s: %v", name, err)
				}
			})
			synctest.Wait()
			s.writers.release(held)
			calls.Wait()
			if n := countSessions(t, s); n != 1 {
				t.Errorf("%s: %d sessions, want 1", name, n)
			}
		})
	}
}
