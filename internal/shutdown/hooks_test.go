package shutdown

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newHooks() *Hooks { return New(slog.New(slog.DiscardHandler)) }

func TestHooksRunInReverseOrder(t *testing.T) {
	h := newHooks()
	var order []string
	for _, name := range []string{"store", "session", "actors"} {
		h.Add(name, 0, func(context.Context) error {
			order = append(order, name)
			return nil
		})
	}
	if err := h.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if want := []string{"actors", "session", "store"}; !slices.Equal(order, want) {
		t.Errorf("hooks ran in the order %v, want %v", order, want)
	}
}

func TestAllHooksRunDespiteErrors(t *testing.T) {
	h := newHooks()
	errStore, errActors := errors.New("disk"), errors.New("busy")
	ran := 0
	h.Add("store", 0, func(context.Context) error { ran++; return errStore })
	h.Add("session", 0, func(context.Context) error { ran++; return nil })
	h.Add("actors", 0, func(context.Context) error { ran++; return errActors })
	err := h.Run(t.Context())
	if ran != 3 || !errors.Is(err, errStore) || !errors.Is(err, errActors) {
		t.Fatalf("%d hooks ran, error %v", ran, err)
	}
	if !strings.Contains(err.Error(), "stopping store: disk") {
		t.Errorf("the error does not name the hook: %v", err)
	}
	if again := h.Run(t.Context()); ran != 3 || !errors.Is(again, errStore) {
		t.Errorf("a second call ran %d hooks and returned %v", ran-3, again)
	}
}

func TestHookTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHooks()
		var ended time.Duration
		hang := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		began := time.Now()
		h.Add("grace period", 0, func(ctx context.Context) error {
			err := hang(ctx)
			ended = time.Since(began)
			return err
		})
		h.Add("all the time left", 0, hang)
		h.Add("own timeout", time.Second, hang)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := h.Run(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v, want %v", err, context.DeadlineExceeded)
		}
		if want := 5*time.Second + GracePeriod; ended != want {
			t.Errorf("the last hook ended after %v, want %v", ended, want)
		}
	})
}

func TestSecondRunWaitsForTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHooks()
		release, errHook := make(chan struct{}), errors.New("x")
		h.Add("slow", 0, func(context.Context) error { <-release; return errHook })
		first, second := make(chan error, 1), make(chan error, 1)
		go func() { first <- h.Run(t.Context()) }()
		synctest.Wait()
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		if err := h.Run(canceled); !errors.Is(err, context.Canceled) {
			t.Errorf("with a canceled context: %v, want %v", err, context.Canceled)
		}
		go func() { second <- h.Run(t.Context()) }()
		synctest.Wait()
		select {
		case err := <-second:
			t.Fatalf("the second call returned %v before the first had ended", err)
		default:
		}
		close(release)
		if a, b := <-first, <-second; !errors.Is(a, errHook) || !errors.Is(b, errHook) {
			t.Errorf("the calls returned %v and %v", a, b)
		}
	})
}
