package certificate

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

const (
	// Let's Encrypt allows five failed verifications, and then one more every twelve minutes. A node uses four.
	failureBurst  = 4
	failureRefill = 12 * time.Minute

	// maxRetryAfter is the longest period of the limits of Let's Encrypt.
	maxRetryAfter = 7 * 24 * time.Hour
)

// attempts is what failed orders leave for the next one. It is stored, because the authority's limits outlast a restart.
type attempts struct {
	// UseHTTP selects the challenge on port 80 instead of that on port 443.
	UseHTTP bool `json:"useHTTP"`
	// Refilled is when the authority no longer counts any of the failed verifications.
	Refilled time.Time `json:"refilled"`
	// NotBefore is the earliest time for the next order, and Reason is the error of the last one.
	NotBefore time.Time `json:"notBefore"`
	Reason    string    `json:"reason"`
}

func (a *attempts) challenge() string {
	if a.UseHTTP {
		return acme.ChallengeTypeHTTP01
	}
	return acme.ChallengeTypeTLSALPN01
}

// failed records a failed order. retryAfter is the time that the authority has named, or zero.
func (a *attempts) failed(err error, now, retryAfter time.Time) {
	if isRefusal(err) && retryAfter.IsZero() {
		a.Refilled = latest(a.Refilled, now).Add(failureRefill)
	}
	a.NotBefore = latest(retryAfter, a.Refilled.Add(-(failureBurst-1)*failureRefill))
	a.Reason = err.Error()
}

func isRefusal(err error) bool {
	var problem acme.Problem
	return errors.As(err, &problem) && problem.Status < http.StatusInternalServerError
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (m *Manager) attemptsFile() string {
	return strings.TrimSuffix(m.certificateFile(), ".pem") + "-attempts.json"
}

// loadAttempts starts afresh if the file is missing or damaged, or was written while the clock was far ahead.
func (m *Manager) loadAttempts() (a attempts) {
	text, err := os.ReadFile(filepath.Join(m.cfg.Dir, m.attemptsFile()))
	if err != nil || json.Unmarshal(text, &a) != nil || time.Until(a.NotBefore) > maxRetryAfter || time.Until(a.Refilled) > failureBurst*failureRefill {
		return attempts{}
	}
	return a
}

func (m *Manager) saveAttempts() {
	text, err := json.Marshal(m.attempts)
	if err == nil {
		err = m.write(m.attemptsFile(), text)
	}
	if err != nil {
		m.cfg.Logger.Warn("cannot store when to ask the certificate authority again: a restart may exceed its limits", "error", err)
	}
}

// patientTransport sends no more requests once an error response has Retry-After, which the ACME library ignores.
// It is for one operation, whose requests are sequential.
type patientTransport struct {
	http.Transport
	retryAfter time.Time
}

// RoundTrip implements [http.RoundTripper].
func (t *patientTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if time.Now().Before(t.retryAfter) {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, fmt.Errorf("the certificate authority accepts no request until %s", t.retryAfter.UTC().Format(time.RFC3339))
	}
	response, err := t.Transport.RoundTrip(r)
	if err == nil && (response.StatusCode == http.StatusTooManyRequests || response.StatusCode >= http.StatusInternalServerError) {
		t.retryAfter = parseRetryAfter(response.Header.Get("Retry-After"), time.Now())
	}
	return response, err
}

// parseRetryAfter returns the time that the header names in seconds or as a date, or zero.
func parseRetryAfter(header string, now time.Time) time.Time {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return now.Add(min(time.Duration(seconds)*time.Second, maxRetryAfter))
	}
	if date, err := http.ParseTime(header); err == nil {
		return now.Add(min(date.Sub(now), maxRetryAfter))
	}
	return time.Time{}
}
