package push

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// Webhook posts notifications, signed with HMAC-SHA256 as https://www.standardwebhooks.com
// specifies.
type Webhook struct {
	// Badges adds the accounts' totals to the notifications, unless it is nil.
	Badges BadgeReader

	url    string
	signer *standardwebhooks.Webhook
	client *http.Client
	// A retry has the same body, so it has the totals of its first attempt.
	lastID string
	totals Totals
}

// NewWebhook returns a Webhook. secret is the signing key in base64, with or without the prefix
// whsec_. The caller must call Close.
func NewWebhook(endpoint, secret string) (*Webhook, error) {
	signer, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		return nil, fmt.Errorf("decode the secret: %w", err)
	}
	return &Webhook{url: endpoint, signer: signer, client: &http.Client{
		Timeout: callTimeout, Transport: &http.Transport{Proxy: http.ProxyFromEnvironment},
		// A redirect would turn the POST into a GET that succeeds without the notifications.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// Send posts one batch with id as its Webhook-Id. It fails unless the response has a status of 2xx.
// It is not safe for concurrent use.
func (w *Webhook) Send(ctx context.Context, id string, batch []Notification) error {
	if w.Badges != nil && id != w.lastID {
		w.lastID, w.totals = id, w.Badges.Totals(ctx, batch)
	}
	type entry struct {
		Notification
		Badge *int64 `json:"badge,omitempty"`
	}
	entries := make([]entry, len(batch))
	for i, n := range batch {
		entries[i] = entry{n, w.totals.Of(n.DID)}
	}
	return w.Post(ctx, id, map[string][]entry{"notifications": entries})
}

// Post is like Send for any value that can be encoded as JSON.
func (w *Webhook) Post(ctx context.Context, id string, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode notifications: %w", err)
	}
	now := time.Now()
	signature, err := w.signer.Sign(id, now, body)
	if err != nil {
		return fmt.Errorf("sign notifications: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("call the webhook: %w", err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Webhook-Id", id)
	req.Header.Set("Webhook-Timestamp", strconv.FormatInt(now.Unix(), 10))
	req.Header.Set("Webhook-Signature", signature)
	resp, err := w.client.Do(req)
	if err != nil {
		return fmt.Errorf("call the webhook: %w", errors.Unwrap(err)) // without the URL, which may contain a key
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, 4<<10) // so that the connection can be reused
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("call the webhook: status %d", resp.StatusCode)
	}
	return nil
}

// Close closes idle connections.
func (w *Webhook) Close() { w.client.CloseIdleConnections() }
