package certificate

import (
	"context"
	"errors"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

// How often the authority is asked for its renewal information (RFC 9773), unless and however it says otherwise.
const (
	adviceInterval    = 6 * time.Hour
	minAdviceInterval = time.Minute
	maxAdviceInterval = 24 * time.Hour
	// firstAdviceDelay follows a new certificate, so that an authority that always advises a renewal causes no loop.
	firstAdviceDelay = time.Hour
)

// renewalTime returns when to order a certificate: in the authority's window, or after two thirds of the lifetime.
func (m *Manager) renewalTime() time.Time {
	cert := m.current.Load()
	if cert == nil {
		return time.Time{}
	}
	expiry, lifetime := cert.Leaf.NotAfter, cert.Leaf.NotAfter.Sub(cert.Leaf.NotBefore)
	if !m.advice.HasWindow() {
		return expiry.Add(-lifetime / 3)
	}
	// A late window must leave time to repair a renewal that fails.
	return expiry.Add(-max(expiry.Sub(m.advice.SelectedTime), lifetime/4))
}

// refreshAdvice asks the authority when to renew, if it is time to ask. A failure leaves the renewal time as it is.
func (m *Manager) refreshAdvice(ctx context.Context) {
	now := time.Now()
	if now.Before(m.nextAdvice) {
		return
	}
	m.nextAdvice = now.Add(adviceInterval)
	cert := m.current.Load()
	if cert == nil || now.After(cert.Leaf.NotAfter) || now.Before(m.attempts.NotBefore) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, transport := m.newClient()
	defer transport.CloseIdleConnections()
	advice, err := client.GetRenewalInfo(ctx, cert.Leaf)
	next := transport.retryAfter
	if advice.RetryAfter != nil {
		next = *advice.RetryAfter
	}
	if !next.IsZero() {
		m.nextAdvice = now.Add(min(max(next.Sub(now), minAdviceInterval), maxAdviceInterval))
	}
	switch {
	case errors.Is(err, acme.ErrUnsupported):
	case err != nil:
		m.cfg.Logger.Info("no renewal information from the certificate authority", "renewal", m.renewalTime(), "error", err)
	case !advice.SameWindow(m.advice): // choosing again in the same window would favor its start
		m.advice = advice
		m.cfg.Logger.Info("certificate renewal scheduled", "renewal", m.renewalTime(), "explanation", advice.ExplanationURL)
	}
}
