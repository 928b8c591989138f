package status

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v7"

	"catbird/internal/disk"
	"catbird/internal/printable"
	"catbird/server/config"
)

const (
	// maxMessage is below the 2,000 characters that Discord accepts.
	maxMessage   = 1900
	sendAttempts = 4
	minStateSize = 8 << 10
)

// Notifier sends the changes between reports to the operator.
type Notifier struct {
	Alerts config.Alerts
	// Name identifies the service in messages.
	Name string
	// StateFile remembers the problems that have been sent.
	StateFile string
	// Timeout limits each request, and Pause is the time before the first retry.
	Timeout, Pause time.Duration
}

// sent is a problem that the operator has received.
type sent struct {
	Check  string    `json:"check"`
	Topic  string    `json:"topic,omitempty"`
	Text   string    `json:"text"`
	Latest time.Time `json:"latest,omitzero"`
}

func (s sent) is(f Finding) bool {
	return f.State == Problem && f.Check == s.Check && f.topic == s.Topic
}

// Notify sends one message with the new and the ended problems, if there are any. It then calls the heartbeat,
// unless r has a problem other than a report or an eviction that ALERT_URL has received. After a failure,
// the next call sends the same changes again.
func (n *Notifier) Notify(ctx context.Context, r Report) (err error) {
	if n.Alerts.URL != "" {
		err = n.sendChanges(ctx, r)
	}
	delivered := n.Alerts.URL != "" && err == nil
	if n.Alerts.Heartbeat != "" && !slices.ContainsFunc(r.Problems(), func(f Finding) bool { return !f.routine || !delivered }) {
		if _, failure := n.request(ctx, http.MethodGet, n.Alerts.Heartbeat, "", nil); failure != nil {
			err = errors.Join(err, fmt.Errorf("HEARTBEAT_URL: %w", failure))
		}
	}
	return err
}

func (n *Notifier) sendChanges(ctx context.Context, r Report) error {
	// The daily and the urgent check can run together. An alert is also sent without the lock.
	_ = os.MkdirAll(filepath.Dir(n.StateFile), 0o700)
	limited, cancel := context.WithTimeout(ctx, n.Timeout)
	defer cancel()
	if unlock, err := disk.Lock(limited, n.StateFile); err == nil {
		defer unlock()
	}
	var before []sent
	stored, _ := os.ReadFile(n.StateFile)
	if json.Unmarshal(stored, &before) != nil { // it is better to repeat a problem than to lose one
		before = nil
	}
	lines, after := compare(before, r)
	if len(lines) == 0 {
		if len(stored) == 0 {
			_ = n.remember(nil) // takes the space while there is some
		}
		return nil
	}
	if err := n.Send(ctx, lines...); err != nil {
		return err
	}
	if err := n.remember(after); err != nil {
		return fmt.Errorf("the alert was sent, but will be repeated: %w", err)
	}
	return nil
}

// remember overwrites the padded state in place, so that a full disk is not reported every five minutes.
func (n *Notifier) remember(problems []sent) error {
	state, err := json.Marshal(problems)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(n.StateFile, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	size, err := f.Write(append(state, bytes.Repeat([]byte(" "), max(minStateSize-len(state), 0))...))
	return errors.Join(err, f.Truncate(int64(size)), f.Close())
}

// compare returns a line for each change, and the problems that the operator has received after them.
func compare(before []sent, r Report) (lines []string, after []sent) {
	for _, f := range r.Problems() {
		i := slices.IndexFunc(before, func(s sent) bool { return s.is(f) })
		if i >= 0 && !f.latest.After(before[i].Latest) {
			after = append(after, before[i])
			continue
		}
		lines = append(lines, strings.TrimSpace("Problem: "+f.Text+" "+f.Advice))
		after = append(after, sent{f.Check, f.topic, f.Text, f.latest})
	}
	for _, s := range before {
		switch {
		case slices.ContainsFunc(r.Findings, s.is):
		case slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Check == s.Check }):
			lines = append(lines, `Resolved: "`+strings.TrimSuffix(s.Text, ".")+`" no longer applies.`)
		default:
			after = append(after, s)
		}
	}
	return lines, after
}

// Send posts a message to ALERT_URL as plain text, which ntfy expects. If that is refused, it posts the JSON that the
// webhooks of Slack, Mattermost and Discord expect.
func (n *Notifier) Send(ctx context.Context, lines ...string) error {
	text := "Catbird at " + n.Name
	for _, line := range lines {
		text += "\n\n" + printable.Line(line)
	}
	if len(text) > maxMessage {
		text = strings.ToValidUTF8(text[:maxMessage], "") + "…\n\nFor the rest, run: catbirdctl status"
	}
	status, err := n.request(ctx, http.MethodPost, n.Alerts.URL, "text/plain; charset=utf-8", []byte(text))
	if status == http.StatusBadRequest || status == http.StatusUnsupportedMediaType || status == http.StatusUnprocessableEntity {
		body, _ := json.Marshal(map[string]string{"text": text, "content": text}) // strings always encode
		_, err = n.request(ctx, http.MethodPost, n.Alerts.URL, "application/json", body)
	}
	if err != nil {
		return fmt.Errorf("ALERT_URL: %w", err)
	}
	return nil
}

// request repeats a request after a temporary failure. Its error does not contain the URL, which is a secret.
func (n *Notifier) request(ctx context.Context, method string, target config.Secret, contentType string, body []byte) (status int, err error) {
	client := &http.Client{Timeout: n.Timeout, Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}
	if method == http.MethodPost { // after a redirect, the message would be dropped
		client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	}
	pauses := backoff.NewExponentialBackOff()
	pauses.InitialInterval = n.Pause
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
