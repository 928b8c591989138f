package postgres

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestRechecksBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rechecker
		var checks []time.Duration
		began := time.Now()
		r.start(func(context.Context) { checks = append(checks, time.Since(began)) })
		failFor := func(d time.Duration, code string) {
			for end := time.Now().Add(d); time.Now().Before(end); <-time.After(10 * time.Millisecond) {
				r.recordResult(&pgconn.PgError{Code: code})
			}
		}
		failFor(time.Second, "23505") // every server rejects a duplicate
		failFor(5*time.Second, "25006")
		r.stop()
		const ms = time.Millisecond
		if want := []time.Duration{1000 * ms, 1250 * ms, 1750 * ms, 2750 * ms, 3750 * ms, 4750 * ms, 5750 * ms}; !slices.Equal(checks, want) {
			t.Errorf("checks after %v, want %v", checks, want)
		}
	})
}
