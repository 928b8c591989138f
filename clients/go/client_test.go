package catbird

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"go.uber.org/goleak"

	"catbird/conversation"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	nodeA = "http://a.test"
	nodeB = "http://b.test"
)

// fakeTransport returns responses one after the other, and records the requests.
type fakeTransport struct {
	responses []response
	requests  []*http.Request
	times     []time.Time // of the requests
}

func (s *fakeTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	n := len(s.requests)
	s.requests, s.times = append(s.requests, r), append(s.times, time.Now())
	if n >= len(s.responses) {
		return nil, fmt.Errorf("unexpected request %d", n+1)
	}
	return s.responses[n](r)
}

type response = func(*http.Request) (*http.Response, error)

func respondWith(status int, body string, headers ...string) response {
	return func(*http.Request) (*http.Response, error) {
		h := http.Header{}
		for i := 0; i < len(headers); i += 2 {
			h.Set(headers[i], headers[i+1])
		}
		return &http.Response{StatusCode: status, Header: h, Body: io.NopCloser(strings.NewReader(body))}, nil
	}
}

func apiError(status int, name conversation.Code, headers ...string) response {
	return respondWith(status, fmt.Sprintf(`{"error":%q,"message":"no"}`, name), headers...)
}

func transportError(err error) response {
	return func(*http.Request) (*http.Response, error) { return nil, err }
}

func hang(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

var (
	success        = respondWith(200, `{"success":true,"newEpoch":1,"currentEpoch":1,"confirmed":true}`)
	connectionLost = transportError(io.ErrUnexpectedEOF)
	dialRefused    = transportError(&net.OpError{Op: "dial", Net: "tcp", Err: errors.New("connection refused")})
)

// newTestCaller returns a caller for nodes A and B that receives the given responses in order.
func newTestCaller(t *testing.T, configure func(*Config), responses ...response) (*Caller, *fakeTransport) {
	t.Helper()
	s := &fakeTransport{responses: responses}
	tokens := 0
	cfg := Config{
		BaseURLs: []string{nodeA, nodeB + "/"},
		HTTP:     &http.Client{Transport: s},
		Attempts: 4, ServiceTokens: true,
		Token: func(did, nsid string) (string, error) {
			tokens++
			return fmt.Sprintf("token-%d/%s/%s", tokens, did, nsid), nil
		},
	}
	if configure != nil {
		configure(&cfg)
	}
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return c.As("did:plc:alice"), s
}

func leaveWithKey(ctx context.Context, a *Caller) error {
	_, err := a.LeaveConvo(ctx, LeaveConvo{ConvoID: "c", IdempotencyKey: "k", ExpectedEpoch: new(int64(5))})
	return err
}

func leaveWithoutKey(ctx context.Context, a *Caller) error {
	_, err := a.LeaveConvo(ctx, LeaveConvo{ConvoID: "c"})
	return err
}

func getEpoch(ctx context.Context, a *Caller) error {
	_, err := a.GetEpoch(ctx, "c")
	return err
}

func confirmWelcome(ctx context.Context, a *Caller) error {
	_, err := a.ConfirmWelcome(ctx, ConfirmWelcome{ConvoID: "c", Success: true})
	return err
}

func sendWithMsgID(ctx context.Context, a *Caller) error {
	_, err := a.SendMessage(ctx, SendMessage{ConvoID: "c", MsgID: "m"})
	return err
}

// TestRetries checks which requests are retried after which responses, and whether the outcome
// of a change is reported as unknown.
func TestRetries(t *testing.T) {
	mismatch := func(current int) response {
		return respondWith(409, fmt.Sprintf(`{"error":"EpochMismatch","message":"no","currentEpoch":%d}`, current))
	}
	tests := []struct {
		name      string
		call      func(context.Context, *Caller) error
		responses []response
		attempts  int
		want      conversation.Code // name of the last error
		wantErr   bool
		unknown   bool
	}{
		{"success", leaveWithoutKey, []response{success}, 1, "", false, false},
		{"503", leaveWithoutKey, []response{apiError(503, "Draining"), success}, 2, "", false, false},
		{"429", leaveWithoutKey, []response{apiError(429, "RateLimitExceeded"), success}, 2, "", false, false},
		{"a proxy's 503", leaveWithoutKey, []response{respondWith(503, "<html>"), success}, 2, "", false, false},
		{"503 for all attempts", leaveWithoutKey, []response{apiError(503, "MailboxFull"), apiError(503, "MailboxFull"), apiError(503, "MailboxFull"), apiError(503, "MailboxFull")}, 4, conversation.MailboxFull, true, false},
		{"400", leaveWithKey, []response{apiError(400, "InvalidRequest")}, 1, conversation.InvalidRequest, true, false},
		{"500 is not retried", leaveWithKey, []response{apiError(500, "InternalServerError")}, 1, conversation.InternalServerError, true, false},

		{"504 without a key", leaveWithoutKey, []response{apiError(504, "OutcomeUnknown")}, 1, conversation.OutcomeUnknown, true, true},
		{"504 with a key", leaveWithKey, []response{apiError(504, "OutcomeUnknown"), success}, 2, "", false, false},
		{"504 with a msgId", sendWithMsgID, []response{apiError(504, "OutcomeUnknown"), success}, 2, "", false, false},
		{"504 of confirmWelcome", confirmWelcome, []response{apiError(504, "OutcomeUnknown"), success}, 2, "", false, false},
		{"504 of a query", getEpoch, []response{apiError(504, "OutcomeUnknown"), success}, 2, "", false, false},
		{"a proxy's 502 without a key", leaveWithoutKey, []response{respondWith(502, "<html>")}, 1, "", true, true},
		{"a proxy's 500 with a key", leaveWithKey, []response{respondWith(500, "<html>"), success}, 2, "", false, false},
		{"connection lost, without a key", leaveWithoutKey, []response{connectionLost}, 1, "", true, true},
		{"connection lost, with a key", leaveWithKey, []response{connectionLost, success}, 2, "", false, false},
		{"connection lost, query", getEpoch, []response{connectionLost, connectionLost, success}, 3, "", false, false},
		{"connection lost for all attempts, query", getEpoch, []response{connectionLost, connectionLost, connectionLost, connectionLost}, 4, "", true, false},
		{"no connection, without a key", leaveWithoutKey, []response{dialRefused, success}, 2, "", false, false},
		{"no connection for all attempts", leaveWithoutKey, []response{dialRefused, dialRefused, dialRefused, dialRefused}, 4, "", true, false},
		{"incomplete response, without a key", leaveWithoutKey, []response{respondWith(200, `{"succ`)}, 1, "", true, true},
		{"incomplete response, with a key", leaveWithKey, []response{respondWith(200, `{"succ`), success}, 2, "", false, false},

		{"connection lost, then rejected", leaveWithKey, []response{connectionLost, apiError(403, "NotMember")}, 2, conversation.NotMember, true, true},
		{"connection lost, then 503 for all attempts", leaveWithKey, []response{connectionLost, apiError(503, "Unavailable"), apiError(503, "Unavailable"), apiError(503, "Unavailable")}, 4, conversation.Unavailable, true, true},
		{"connection lost, then no connection", leaveWithKey, []response{connectionLost, dialRefused, dialRefused, dialRefused}, 4, "", true, true},
		{"connection lost, then a later epoch: not stored", leaveWithKey, []response{connectionLost, mismatch(6)}, 2, conversation.EpochMismatch, true, false},
		{"connection lost, then an earlier epoch: maybe stored", leaveWithKey, []response{connectionLost, mismatch(4)}, 2, conversation.EpochMismatch, true, true},
		{"connection lost, then the key belongs to another body: not stored", leaveWithKey, []response{connectionLost, apiError(409, "IdempotencyConflict")}, 2, conversation.IdempotencyConflict, true, false},

		{"token already used, query", getEpoch, []response{apiError(401, "ReplayDetected"), success}, 2, "", false, false},
		{"token already used, change", leaveWithKey, []response{apiError(401, "ReplayDetected")}, 1, conversation.ReplayDetected, true, false},
		{"a redirect is not followed", getEpoch, []response{respondWith(302, "", "Location", "http://evil.test/")}, 1, "", true, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, s := newTestCaller(t, nil, tt.responses...)
				err := tt.call(t.Context(), a)
				if (err != nil) != tt.wantErr || NameOf(err) != tt.want {
					t.Fatalf("error %v, want name %q", err, tt.want)
				}
				if len(s.requests) != tt.attempts {
					t.Errorf("%d attempts, want %d", len(s.requests), tt.attempts)
				}
				if OutcomeUnknown(err) != tt.unknown {
					t.Errorf("OutcomeUnknown(%v) = %v, want %v", err, !tt.unknown, tt.unknown)
				}
				tokens := make(map[string]bool)
				for i, r := range s.requests {
					if want := []string{nodeA, nodeB}[i%2]; !strings.HasPrefix(r.URL.String(), want+"/xrpc/blue.catbird.mls.") {
						t.Errorf("attempt %d went to %s, want %s", i+1, r.URL, want)
					}
					tokens[r.Header.Get("Authorization")] = true
				}
				if len(tokens) != len(s.requests) {
					t.Errorf("%d tokens for %d attempts", len(tokens), len(s.requests))
				}
			})
		})
	}
}

func TestBackoff(t *testing.T) {
	t.Run("waits for Retry-After", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			a, s := newTestCaller(t, nil, apiError(503, "Overloaded", "Retry-After", "2"), success)
			if err := leaveWithoutKey(t.Context(), a); err != nil {
				t.Fatal(err)
			}
			if d := s.times[1].Sub(s.times[0]); d < 2*time.Second || d > 3*time.Second {
				t.Errorf("waited %v, want 2 to 3 s", d)
			}
		})
	})
	t.Run("grows without Retry-After, up to MaxWait", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			responses := make([]response, 12)
			for i := range responses {
				responses[i] = apiError(503, "Overloaded")
			}
			a, s := newTestCaller(t, func(c *Config) { c.Attempts, c.MaxWait = 12, time.Second }, responses...)
			if err := leaveWithoutKey(t.Context(), a); NameOf(err) != conversation.Overloaded {
				t.Fatal(err)
			}
			for i := 1; i < len(s.times); i++ {
				limit := min(DefaultWait<<(i-1), time.Second)
				if d := s.times[i].Sub(s.times[i-1]); d < limit/2 || d > limit {
					t.Errorf("wait %d took %v, want %v to %v", i, d, limit/2, limit)
				}
			}
		})
	})
	t.Run("does not wait longer than MaxWait", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			a, s := newTestCaller(t, nil, apiError(503, "Overloaded", "Retry-After", "3600"))
			err := leaveWithKey(t.Context(), a)
			var e *Error
			if !errors.As(err, &e) || e.RetryAfter != time.Hour || len(s.requests) != 1 {
				t.Errorf("error %v after %d attempts, want one attempt and RetryAfter of an hour", err, len(s.requests))
			}
		})
	})
	t.Run("stops at the context's deadline", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			a, _ := newTestCaller(t, nil, apiError(503, "Overloaded", "Retry-After", "9"))
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			start := time.Now()
			err := leaveWithoutKey(ctx, a)
			if !errors.Is(err, context.DeadlineExceeded) || NameOf(err) != conversation.Overloaded || OutcomeUnknown(err) {
				t.Errorf("error %v, want Overloaded and the deadline, with a known outcome", err)
			}
			if d := time.Since(start); d != time.Second {
				t.Errorf("took %v, want 1s", d)
			}
		})
	})
	t.Run("a node that does not respond costs one attempt", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			a, s := newTestCaller(t, func(c *Config) { c.AttemptTimeout = 3 * time.Second }, hang, success)
			start := time.Now()
			if err := leaveWithKey(t.Context(), a); err != nil {
				t.Fatal(err)
			}
			if d := time.Since(start); len(s.requests) != 2 || d < 3*time.Second || d > 4*time.Second {
				t.Errorf("%d attempts in %v, want 2 in 3 to 4 s", len(s.requests), d)
			}
		})
	})
	t.Run("a deadline during an attempt leaves the outcome unknown", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			a, s := newTestCaller(t, nil, hang)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			err := leaveWithKey(ctx, a)
			if !errors.Is(err, context.DeadlineExceeded) || !OutcomeUnknown(err) || len(s.requests) != 1 {
				t.Errorf("error %v after %d attempts", err, len(s.requests))
			}
		})
	})
}

func TestEpochMismatchContainsMissedCommits(t *testing.T) {
	a, _ := newTestCaller(t, nil, respondWith(409, `{"error":"EpochMismatch","message":"at 7","currentEpoch":7,"more":true,
		"commits":[{"epoch":6,"seq":8,"sender":"did:plc:bob","commitData":{"$bytes":"AQI"},"createdAt":"2026-01-02T03:04:05Z"}]}`))
	err := leaveWithKey(t.Context(), a)
	var e *Error
	if !errors.As(err, &e) {
		t.Fatal(err)
	}
	want := Commit{Epoch: 6, Seq: 8, Sender: "did:plc:bob", CommitData: Bytes{1, 2}, CreatedAt: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	if e.CurrentEpoch != 7 || !e.More || len(e.Commits) != 1 || !equalJSON(t, e.Commits[0], want) {
		t.Errorf("got %+v", e)
	}
	if got := err.Error(); got != "leaveConvo: 409 EpochMismatch: at 7" {
		t.Errorf("error text %q", got)
	}
	if !errors.Is(err, &Error{Name: conversation.EpochMismatch}) || errors.Is(err, &Error{Name: conversation.NotMember}) {
		t.Error("errors.Is does not compare names")
	}
}

// Errors are often logged, so they must not contain tokens or the ids of other users.
func TestErrorsContainNoSecrets(t *testing.T) {
	for _, last := range []response{connectionLost, dialRefused, respondWith(502, "<html>"), apiError(401, "InvalidToken"), respondWith(200, "{")} {
		a, _ := newTestCaller(t, func(c *Config) { c.Attempts = 1 }, last)
		_, err := a.GetKeyPackages(t.Context(), []string{"did:plc:secretfriend"}, "")
		if err == nil {
			t.Fatal("no error")
		}
		for _, secret := range []string{"token-1", "Bearer", "secretfriend"} {
			if strings.Contains(err.Error(), secret) {
				t.Errorf("%q contains %q", err, secret)
			}
		}
	}
	_, err := New(Config{BaseURLs: []string{"http://user:hunter2@host"}, Token: HS256(nil, "")})
	if err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("err = %v, want an error without the password", err)
	}
}

func TestNewChecksItsConfig(t *testing.T) {
	token := HS256([]byte("s"), "")
	for _, cfg := range []Config{
		{Token: token},
		{BaseURLs: []string{"http://a"}},
		{BaseURLs: []string{"a:8080"}, Token: token},
		{BaseURLs: []string{"ftp://a"}, Token: token},
		{BaseURLs: []string{"http://"}, Token: token},
		{BaseURLs: []string{"http://a?x=y"}, Token: token},
		{BaseURLs: []string{"http://a", "http://b\x00"}, Token: token},
	} {
		if _, err := New(cfg); err == nil {
			t.Errorf("%q was accepted", cfg.BaseURLs)
		}
	}
}

func TestTokenErrorsAreNotRetried(t *testing.T) {
	broken := errors.New("no key")
	a, s := newTestCaller(t, func(c *Config) { c.Token = func(string, string) (string, error) { return "", broken } }, success)
	if err := leaveWithKey(t.Context(), a); !errors.Is(err, broken) || OutcomeUnknown(err) || len(s.requests) != 0 {
		t.Errorf("error %v after %d requests", err, len(s.requests))
	}
}

func TestRequestsUseNodesInTurn(t *testing.T) {
	a, s := newTestCaller(t, nil, success, success, success)
	for range 3 {
		if err := getEpoch(t.Context(), a); err != nil {
			t.Fatal(err)
		}
	}
	for i, want := range []string{"a.test", "b.test", "a.test"} {
		if got := s.requests[i].URL.Host; got != want {
			t.Errorf("request %d went to %s, want %s", i+1, got, want)
		}
	}
}

func TestObserve(t *testing.T) {
	var seen []Observation
	a, _ := newTestCaller(t, func(c *Config) { c.Observe = func(o Observation) { seen = append(seen, o) } }, connectionLost, apiError(503, "Draining"), success)
	if err := leaveWithKey(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	if len(seen) != 3 {
		t.Fatalf("%d observations, want 3", len(seen))
	}
	for i, want := range []struct {
		node   string
		status int
		err    bool
	}{{nodeA, 0, true}, {nodeB, 503, true}, {nodeA, 200, false}} {
		o := seen[i]
		if o.Endpoint != "leaveConvo" || o.Node != want.node || o.Attempt != i+1 || o.Status != want.status || (o.Err != nil) != want.err {
			t.Errorf("observation %d: %+v", i+1, o)
		}
	}
}

func TestHS256(t *testing.T) {
	secret := []byte("a secret of some length")
	source := HS256(secret, "did:web:catbird.test")
	ids := make(map[any]bool)
	for range 3 {
		token, err := source("did:plc:alice", Prefix+"getEpoch")
		if err != nil {
			t.Fatal(err)
		}
		claims := jwt.MapClaims{}
		_, err = jwt.ParseWithClaims(token, claims, func(*jwt.Token) (any, error) { return secret, nil },
			jwt.WithValidMethods([]string{"HS256"}), jwt.WithIssuer("did:plc:alice"), jwt.WithAudience("did:web:catbird.test"),
			jwt.WithExpirationRequired(), jwt.WithIssuedAt())
		if err != nil {
			t.Fatal(err)
		}
		if claims["lxm"] != "blue.catbird.mls.getEpoch" {
			t.Errorf("lxm is %v", claims["lxm"])
		}
		ids[claims["jti"]] = true
	}
	if len(ids) != 3 || ids[nil] {
		t.Errorf("want three tokens with different ids, got %v", ids)
	}
}

func TestBytes(t *testing.T) {
	for _, in := range []string{`{"$bytes":"AQID/w=="}`, `{"$bytes":"AQID/w"}`} {
		var b Bytes
		if err := json.Unmarshal([]byte(in), &b); err != nil || !bytes.Equal(b, []byte{1, 2, 3, 255}) {
			t.Errorf("%s: %v, %v", in, b, err)
		}
	}
	for _, in := range []string{`{}`, `"AQID"`, `{"$bytes":"!"}`, `{"$bytes":1}`} {
		var b Bytes
		if err := json.Unmarshal([]byte(in), &b); err == nil {
			t.Errorf("%s was accepted", in)
		}
	}
	out, err := json.Marshal(Bytes{1, 2, 3, 255})
	if err != nil || string(out) != `{"$bytes":"AQID/w=="}` {
		t.Errorf("encoded as %s, %v", out, err)
	}
}

func TestParseRetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := time.Now().Add(90 * time.Second).UTC().Format(http.TimeFormat)
		past := time.Now().Add(-time.Minute).UTC().Format(http.TimeFormat)
		for header, want := range map[string]time.Duration{
			"": 0, "0": 0, "7": 7 * time.Second, "-1": 0, "soon": 0, in: 90 * time.Second, past: 0, "99999999999999": 0,
		} {
			if got := parseRetryAfter(header); got != want {
				t.Errorf("%q: %v, want %v", header, got, want)
			}
		}
	})
}

func equalJSON(t *testing.T, a, b any) bool {
	t.Helper()
	x, err := json.Marshal(a)
	if err != nil {
		t.Fatal(err)
	}
	y, err := json.Marshal(b)
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Equal(x, y)
}
