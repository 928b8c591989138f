package session

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/test/fakestore"
)

// gauge returns the value of a gauge without labels.
func gauge(t *testing.T, reg *prometheus.Registry, name string) float64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == name {
			return f.GetMetric()[0].GetGauge().GetValue()
		}
	}
	t.Fatalf("%s is missing", name)
	return 0
}

// A low session age shows that a session was lost. A high renewal age shows that one is about to be.
func TestSessionAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, reg := newStore(t), prometheus.NewRegistry()
		m := NewManager(Config{Store: store, Node: "a", TTL: 3 * time.Second, Logger: slog.New(slog.DiscardHandler), Registerer: reg})
		check := func(when string, age, renewal float64) {
			t.Helper()
			if got := gauge(t, reg, "session_age_seconds"); got != age {
				t.Errorf("%s: the session is %v s old, want %v", when, got, age)
			}
			if got := gauge(t, reg, "session_renewal_age_seconds"); got != renewal {
				t.Errorf("%s: the last renewal was %v s ago, want %v", when, got, renewal)
			}
		}
		check("before the start", 0, 0)
		start(t, m)
		advance(10500 * time.Millisecond)
		check("with renewals", 10.5, .5)
		store.SetFaults(faultFor(fakestore.RenewSession, fakestore.Fault{Kind: fakestore.Refused}))
		advance(2 * time.Second)
		check("without renewals", 12.5, 2.5)
		store.SetFaults(nil)
		if err := store.EndSession(t.Context(), m.Current().ID()); err != nil {
			t.Fatal(err)
		}
		advance(3 * time.Second)
		if age := gauge(t, reg, "session_age_seconds"); age > 3 {
			t.Errorf("the next session is %v s old, want at most 3", age)
		}
	})
}
