package certificate

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

// authority is an ACME server at which every verification fails, as it does with a wrong DNS record.
type authority struct {
	url string
	// limit and advise replace the response to an order and to a request for renewal information.
	limit, advise http.HandlerFunc

	mu       sync.Mutex
	orders   []acme.Order
	failures []string // the types of the challenges
}

func startAuthority(t *testing.T, a *authority) Config {
	t.Helper()
	server := httptest.NewUnstartedServer(a)
	a.url = "http://" + server.Listener.Addr().String()
	server.Start()
	t.Cleanup(server.Close)
	// The library caches directories by their URL, and a port can be used again.
	return Config{Domain: "chat.test", Directory: fmt.Sprintf("%s/directory/%p", a.url, a), Dir: t.TempDir()}
}

func (a *authority) seen() (orders []acme.Order, failures []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.orders), slices.Clone(a.failures)
}

func (a *authority) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	w.Header().Set("Replay-Nonce", "nonce")
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Location", a.url+"/created")
	respond := func(body string) { fmt.Fprint(w, strings.ReplaceAll(body, "URL", a.url)) }
	switch kind, rest, _ := strings.Cut(r.URL.Path[1:], "/"); kind {
	case "directory":
		respond(`{"newNonce":"URL/nonce","newAccount":"URL/account","newOrder":"URL/order","renewalInfo":"URL/advice"}`)
	case "account":
		respond(`{"status":"valid"}`)
	case "advice":
		a.advise(w, r)
	case "order":
		a.orders = append(a.orders, readOrder(r))
		if a.limit != nil {
			a.limit(w, r)
			return
		}
		respond(`{"status":"pending","authorizations":["URL/authorization"]}`)
	case "authorization":
		status, problem := "pending", "null"
		if len(a.failures) == len(a.orders) {
			status, problem = "invalid", `{"type":"urn:ietf:params:acme:error:connection","status":400,"detail":"no route"}`
		}
		respond(fmt.Sprintf(`{"status":%q,"identifier":{"type":"dns","value":"chat.test"},"challenges":[
			{"type":"http-01","url":"URL/challenge/http-01","token":"a","error":%[2]s},
			{"type":"tls-alpn-01","url":"URL/challenge/tls-alpn-01","token":"a","error":%[2]s}]}`, status, problem))
	case "challenge":
		a.failures = append(a.failures, rest)
		respond(`{}`)
	}
}

func readOrder(r *http.Request) (order acme.Order) {
	var signed struct{ Payload string }
	if json.NewDecoder(r.Body).Decode(&signed) == nil {
		payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)
		_ = json.Unmarshal(payload, &order) // the test compares the result
	}
	return order
}

// runUntilError starts a manager, as a restart does, and returns its first error.
func runUntilError(t *testing.T, cfg Config) string {
	t.Helper()
	m, lines := newManager(t, cfg)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	go func() {
		defer close(lines)
		m.Run(ctx)
	}()
	line := <-lines
	cancel()
	for range lines {
	}
	if m.Problem() == "" {
		t.Errorf("there is no problem after %q", line)
	}
	return line
}

func TestRestartsWithAWrongRecordStayBelowTheLimit(t *testing.T) {
	t.Parallel()
	a := new(authority)
	cfg := startAuthority(t, a)
	want := []string{"tls-alpn-01", "http-01", "tls-alpn-01", "http-01"}
	for starts := 1; starts <= 6; starts++ {
		line := runUntilError(t, cfg)
		if _, got := a.seen(); !slices.Equal(got, want[:min(starts, len(want))]) {
			t.Fatalf("after %d starts, the failures are %v", starts, got)
		}
		if !strings.Contains(line, "no route") || strings.Contains(line, "no attempt before") != (starts >= len(want)) {
			t.Errorf("start %d: got %s", starts, line)
		}
	}
}

func TestFailuresAreRefilled(t *testing.T) {
	var a attempts
	start := time.Unix(1e9, 0)
	now := start
	for range 9 {
		now = latest(now, a.NotBefore)
		a.failed(acme.Problem{Status: http.StatusForbidden}, now, time.Time{})
	}
	if got := now.Sub(start); got != time.Hour {
		t.Errorf("the ninth failure is after %v, want an hour", got)
	}
}

func TestRetryAfterOutlastsARestart(t *testing.T) {
	t.Parallel()
	for status, header := range map[int]string{
		http.StatusTooManyRequests:    "10770",
		http.StatusServiceUnavailable: time.Now().Add(3*time.Hour - time.Second).UTC().Format(http.TimeFormat),
	} {
		a := &authority{limit: func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", header)
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(status)
			fmt.Fprint(w, `{"type":"urn:ietf:params:acme:error:rateLimited"}`)
		}}
		cfg := startAuthority(t, a)
		for range 2 {
			line := runUntilError(t, cfg)
			if orders, _ := a.seen(); len(orders) != 1 || !strings.Contains(line, "wait=2h59m") {
				t.Errorf("%d: got %d orders and %s", status, len(orders), line)
			}
		}
	}
}

func TestRetryAfterIsBounded(t *testing.T) {
	now := time.Unix(1e9, 0)
	for header, want := range map[string]time.Time{
		"": {}, "-5": {}, "soon": {}, "4000000000": now.Add(maxRetryAfter), "Fri, 01 Jan 2500 00:00:00 GMT": now.Add(maxRetryAfter),
	} {
		if got := parseRetryAfter(header, now); !got.Equal(want) {
			t.Errorf("%q: got %v, want %v", header, got, want)
		}
	}
}
