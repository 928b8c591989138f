package certificate

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

// advising returns an authority whose window lasts ten minutes, and starts after the given time.
func advising(after time.Duration) *authority {
	start := time.Now().Add(after)
	return &authority{advise: func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "7200")
		fmt.Fprintf(w, `{"suggestedWindow":{"start":%q,"end":%q}}`, start.Format(time.RFC3339), start.Add(10*time.Minute).Format(time.RFC3339))
	}}
}

func TestRenewalFollowsTheAuthority(t *testing.T) {
	const hour = time.Hour
	for window, want := range map[time.Duration]time.Duration{10 * hour: 10 * hour, 70 * hour: 70 * hour, 200 * hour: 90 * hour} {
		cfg := startAuthority(t, advising(window))
		storeCertificateFor(t, cfg, 0, 120*hour)
		m, _ := newManager(t, cfg)
		if got := time.Until(m.renewalTime()).Round(hour); got != 80*hour {
			t.Errorf("without advice, the renewal is in %v", got)
		}
		m.refreshAdvice(t.Context())
		chosen := m.renewalTime()
		if got, next := time.Until(chosen).Round(hour), time.Until(m.nextAdvice).Round(hour); got != want || next != 2*hour {
			t.Errorf("with a window in %v, the renewal is in %v and the next question in %v", window, got, next)
		}
		m.nextAdvice = time.Time{}
		if m.refreshAdvice(t.Context()); !m.renewalTime().Equal(chosen) {
			t.Error("the same window has changed the time")
		}
	}
}

// An authority that revokes a certificate moves its window to the past.
func TestWindowInThePastRenewsAtOnce(t *testing.T) {
	a := advising(-time.Hour)
	cfg := startAuthority(t, a)
	storeCertificateFor(t, cfg, 0, 120*time.Hour)
	runUntilError(t, cfg)
	if orders, _ := a.seen(); len(orders) != 1 || orders[0].Replaces == "" {
		t.Errorf("got %+v, want one order that names the certificate", orders)
	}
}
