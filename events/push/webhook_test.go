package push

import (
	"bytes"
	"encoding/base64"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

type delivery struct{ id, body string }

// startReceiver returns a Webhook whose receiver verifies signatures with key, and fails the first
// two requests.
func startReceiver(t *testing.T, secret string, key []byte) (*Webhook, <-chan delivery) {
	t.Helper()
	verifier, err := standardwebhooks.NewWebhookRaw(key)
	if err != nil {
		t.Fatal(err)
	}
	received := make(chan delivery, 10)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if err := verifier.Verify(body, r.Header); err != nil {
			t.Errorf("signature: %v", err)
		}
		if received <- (delivery{r.Header.Get("Webhook-Id"), string(body)}); len(received) <= 2 {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	t.Cleanup(receiver.Close)
	webhook, err := NewWebhook(receiver.URL, secret)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(webhook.Close)
	return webhook, received
}

func TestRetriesKeepTheirIDAndBody(t *testing.T) {
	key := bytes.Repeat([]byte{7}, 32)
	for name, prefix := range map[string]string{"plain secret": "", "whsec secret": "whsec_"} {
		t.Run(name, func(t *testing.T) {
			webhook, received := startReceiver(t, prefix+base64.StdEncoding.EncodeToString(key), key)
			n := Start(Config{Store: &fakeBackend{}, Send: webhook.Send, Logger: slog.New(slog.DiscardHandler)})
			n.Stop(t.Context()) // the test calls report itself
			for seq := range int64(3) {
				n.Add("a", "alice", seq+1, time.Now())
				err := n.report(t.Context(), time.Now().Add(time.Duration(seq+1)*time.Minute))
				if (err == nil) != (seq == 2) {
					t.Fatalf("attempt %d: %v", seq+1, err)
				}
			}
			if len(received) != 4 {
				t.Fatalf("%d requests, want three attempts and the newer notification", len(received))
			}
			first, second, third, newer := <-received, <-received, <-received, <-received
			if first.id == "" || second != first || third != first {
				t.Errorf("the attempts differ: %v, %v, %v", first, second, third)
			}
			if newer.id == first.id || !strings.Contains(newer.body, `"seq":3`) || len(n.waiting) != 0 {
				t.Errorf("after the retry: %v, and %d wait; want seq 3 with a new id", newer, len(n.waiting))
			}
		})
	}
}
