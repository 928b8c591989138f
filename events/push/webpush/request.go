package webpush

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"strconv"
	"time"
)

const (
	requestTimeout = 10 * time.Second
	// timeToLive is how long a push service keeps a push for a device that is offline.
	timeToLive    = 24 * time.Hour
	maxRetryAfter = time.Hour
)

// outcome is what has become of a request, as in the metric.
type outcome string

const (
	sent      outcome = "sent"
	gone      outcome = "gone"      // the subscription has ended
	failed    outcome = "failed"    // a retry may succeed
	refused   outcome = "refused"   // a retry would fail
	forbidden outcome = "forbidden" // the guard has stopped it
	dropped   outcome = "dropped"   // it was given up, or there was no room for it
)

type result struct {
	outcome    outcome
	retryAfter time.Duration
	err        error
	reason     string // in the words of the push service
}

// post makes one request.
func (s *Sender) post(ctx context.Context, m *message) result {
	endpoint, err := s.cfg.Guard.parse(m.target.Endpoint) // the allowed hosts may have changed
	if err != nil {
		return result{outcome: forbidden, err: err}
	}
	s.encrypting <- struct{}{}
	runtime.Gosched() // Go runs a goroutine that another has woken before those that have received data
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := s.newRequest(ctx, m, endpoint)
	<-s.encrypting
	if err != nil {
		return result{outcome: refused, err: err}
	}
	transport := s.public
	if s.cfg.Guard.allows(endpoint) {
		transport = s.private
	}
	resp, err := transport.RoundTrip(req)
	switch {
	case errors.Is(err, errNotPublic):
		return result{outcome: forbidden, err: err}
	case err != nil:
		return result{outcome: failed, err: err}
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 4<<10)) // the status alone will do
	if resp.StatusCode/100 == 2 {
		return result{outcome: sent}
	}
	return classify(resp, reasonOf(resp.Header, body, endpoint.RequestURI()))
}

func (s *Sender) newRequest(ctx context.Context, m *message, endpoint *url.URL) (*http.Request, error) {
	t := m.target
	size := sizeFor(t)
	text, err := m.payload(size - overhead)
	if err != nil {
		return nil, err
	}
	body, err := seal(text, size, t.P256DH, t.Auth)
	if err != nil {
		return nil, err
	}
	authorization, err := s.tokens.header(t, originOf(endpoint), s.contact(t.URL))
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, t.Endpoint, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("create the request: %w", errors.Unwrap(err)) // without the URL
	}
	req.Header.Set("Authorization", authorization)
	req.Header.Set("Content-Encoding", "aes128gcm")
	req.Header.Set("Content-Type", "application/octet-stream")
	if !m.withoutTopic {
		req.Header.Set("Topic", topic(m.Tag(), t.Auth))
	}
	req.Header.Set("Ttl", strconv.Itoa(int(timeToLive.Seconds())))
	req.Header.Set("Urgency", "high")
	return req, nil
}

// contact returns the subject of a token. Some push services require one, so the app's origin stands in.
func (s *Sender) contact(link string) string {
	if app, err := parseURL(link); s.cfg.Contact == "" && err == nil && app.Scheme == "https" {
		return originOf(app)
	}
	return s.cfg.Contact
}

// classify interprets a response that is not a success. Microsoft throttles with 406 instead of 429.
func classify(resp *http.Response, reason string) result {
	status := resp.StatusCode
	r := result{outcome: refused, err: fmt.Errorf("status %d", status), reason: reason}
	switch {
	case status == http.StatusNotFound, status == http.StatusGone, isForAnotherKey(reason):
		r.outcome = gone
	case status == http.StatusNotAcceptable, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests, status/100 == 5:
		r.outcome, r.retryAfter = failed, parseRetryAfter(resp.Header.Get("Retry-After"))
	}
	return r
}

func parseRetryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if at, err := http.ParseTime(header); err == nil {
		return min(time.Until(at), maxRetryAfter)
	}
	return 0
}
