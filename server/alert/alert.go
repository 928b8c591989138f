// Package alert sends texts to the operator's ALERT_URL, and heartbeats to HEARTBEAT_URL. It retries temporary
// failures, and keeps both URLs, which are secrets, out of its errors.
package alert

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v7"

	"catbird/internal/printable"
	"catbird/server/config"
)

const (
	// maxMessage is below the 2,000 characters that Discord accepts.
	maxMessage   = 1900
	sendAttempts = 4
)

// Sender makes the requests.
type Sender struct {
	Alerts config.Alerts
	// Name identifies the service in messages.
	Name string
	// Timeout limits each request, and Pause is the time before the first retry.
	Timeout, Pause time.Duration
}

// Heartbeat requests HEARTBEAT_URL.
func (s *Sender) Heartbeat(ctx context.Context) error {
	if _, err := s.request(ctx, http.MethodGet, s.Alerts.Heartbeat, "", nil); err != nil {
		return fmt.Errorf("HEARTBEAT_URL: %w", err)
	}
	return nil
}

// Send posts a message to ALERT_URL as plain text, which ntfy expects. If that is refused, it posts the JSON that the
// webhooks of Slack, Mattermost and Discord expect.
func (s *Sender) Send(ctx context.Context, lines ...string) error {
	text := "Catbird at " + s.Name
	for _, line := range lines {
		text += "\n\n" + printable.Line(line)
	}
	if len(text) > maxMessage {
		text = strings.ToValidUTF8(text[:maxMessage], "") + "…\n\nFor the rest, run: catbirdctl status"
	}
	status, err := s.request(ctx, http.MethodPost, s.Alerts.URL, "text/plain; charset=utf-8", []byte(text))
	if status == http.StatusBadRequest || status == http.StatusUnsupportedMediaType || status == http.StatusUnprocessableEntity {
		body, _ := json.Marshal(map[string]string{"text": text, "content": text}) // strings always encode
		_, err = s.request(ctx, http.MethodPost, s.Alerts.URL, "application/json", body)
	}
	if err != nil {
		return fmt.Errorf("ALERT_URL: %w", err)
	}
	return nil
}

// request repeats a request after a temporary failure. Its error does not contain the URL, which is a secret.
func (s *Sender) request(ctx context.Context, method string, target config.Secret, contentType string, body []byte) (status int, err error) {
	client := &http.Client{Timeout: s.Timeout, Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}
	if method == http.MethodPost { // after a redirect, the message would be dropped
		client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	}
	pauses := backoff.NewExponentialBackOff()
	pauses.InitialInterval = s.Pause
	_, err = backoff.Retry(ctx, func() (none struct{}, err error) {
		req, err := http.NewRequestWithContext(ctx, method, target.Reveal(), bytes.NewReader(body))
		if err != nil {
			return none, backoff.Permanent(errors.New("is not a URL"))
		}
		if contentType != "" {
			req.Header.Set("Content-Type", contentType)
		}
		resp, err := client.Do(req)
		if failure, is := errors.AsType[*url.Error](err); is {
			return none, failure.Err
		} else if err != nil {
			return none, err
		}
		defer resp.Body.Close()
		if status = resp.StatusCode; status/100 == 2 {
			return none, nil
		}
		if err = fmt.Errorf("the response has status %d", status); status < http.StatusInternalServerError && status != http.StatusTooManyRequests {
			err = backoff.Permanent(err)
		}
		return none, err
	}, backoff.WithBackOff(pauses), backoff.WithMaxTries(sendAttempts))
	if failure := backoff.AsRetryError(err); failure != nil {
		err = failure.LastErr
	}
	return status, err
}
