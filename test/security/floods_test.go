package security

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync"
	"testing"

	"github.com/bluesky-social/indigo/atproto/atcrypto"

	catbird "catbird/clients/go"
	"catbird/server"
	"catbird/server/config"
	"catbird/test/harness"
)

// didDirectory serves the DID documents of accounts. Hosts below evil.org never respond.
type didDirectory struct {
	keys map[string]atcrypto.PrivateKey // by DID
}

func (i didDirectory) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.URL.Host, ".evil.org") {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	did := strings.TrimPrefix(r.URL.Path, "/")
	if r.URL.Host != "plc.directory" {
		did = "did:web:" + r.URL.Host
	}
	rec := httptest.NewRecorder()
	key, ok := i.keys[did]
	if !ok {
		rec.WriteHeader(http.StatusNotFound)
		return rec.Result(), nil
	}
	public, err := key.PublicKey()
	if err != nil {
		return nil, err
	}
	err = json.NewEncoder(rec).Encode(map[string]any{"id": did, "verificationMethod": []any{map[string]any{
		"id": did + "#atproto", "type": "Multikey", "controller": did, "publicKeyMultibase": public.Multibase(),
	}}})
	return rec.Result(), err
}

const (
	known     = "did:plc:known2222222222222222222"
	newcomer  = "did:plc:newcomer2222222222222222"
	otherHost = "did:web:chat.example.com"
	service   = "did:web:catbird.example.com"
)

func newKey(t *testing.T) atcrypto.PrivateKey {
	t.Helper()
	key, err := atcrypto.GeneratePrivateKeyP256()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// startWithDIDs starts a node that has the DID documents of three accounts. It returns a client
// that signs with their keys, and its token source.
func startWithDIDs(t *testing.T, change ...harness.Option) (c *catbird.Client, sign catbird.TokenSource, url string) {
	t.Helper()
	i := didDirectory{map[string]atcrypto.PrivateKey{known: newKey(t), newcomer: newKey(t), otherHost: newKey(t)}}
	change = append([]harness.Option{harness.SQLite(t), harness.Actors(true), func(c *config.Config) {
		c.Auth.DevTokens, c.Auth.JWTSecret, c.Auth.ServiceDID = false, "", service
	}}, change...)
	n := harness.StartWithOptions(t, server.Options{Config: harness.Settings(change...), Logger: harness.Logger(t), DIDTransport: i})
	sign = catbird.DIDKeys(i.keys, service)
	return harness.Client(t, func(c *catbird.Config) { c.Token = sign }, n.URL), sign, n.URL
}

// flood sends a request with a forged signature for each of dids concurrently, and returns when all
// were sent. The requests are canceled when the test ends.
func flood(t *testing.T, url string, dids []string) {
	t.Helper()
	forged := map[string]atcrypto.PrivateKey{}
	for _, did := range dids {
		forged[did] = newKey(t)
	}
	sign := catbird.DIDKeys(forged, service)
	ctx, cancel := context.WithCancel(context.Background())
	transport := &http.Transport{}
	var all, sent sync.WaitGroup
	t.Cleanup(func() {
		cancel()
		all.Wait()
		transport.CloseIdleConnections()
	})
	sent.Add(len(dids))
	for _, did := range dids {
		all.Go(func() {
			once := sync.OnceFunc(sent.Done)
			defer once()
			token, err := sign(did, catbird.Prefix+"getConvos")
			if err != nil {
				t.Error(err)
				return
			}
			traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { once() }})
			r, err := http.NewRequestWithContext(traced, http.MethodGet, url+"/xrpc/"+catbird.Prefix+"getConvos", nil)
			if err != nil {
				t.Error(err)
				return
			}
			r.Header.Set("Authorization", "Bearer "+token)
			resp, err := transport.RoundTrip(r)
			if err != nil {
				return // canceled
			}
			_, _ = io.Copy(io.Discard, resp.Body)
			_ = resp.Body.Close()
		})
	}
	sent.Wait()
}

// Requests with forged signatures, whose DID documents never arrive, do not affect other accounts,
// even if their keys are not cached.
func TestForgedTokensDoNotExhaustANode(t *testing.T) {
	t.Parallel()
	const maxInFlight = 64
	for name, issuer := range map[string]func(i int) string{
		"one slow host":               func(int) string { return "did:web:x.evil.org" },
		"many names of one slow host": func(i int) string { return fmt.Sprintf("did:web:x%d.evil.org", i) },
		"a legitimate account":        func(int) string { return known },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, _, url := startWithDIDs(t, func(c *config.Config) { c.Limits.MaxInFlight = maxInFlight })
			if _, err := c.As(known).GetConvos(t.Context(), 0, ""); err != nil {
				t.Fatal(err)
			}
			dids := make([]string, 4*maxInFlight)
			for n := range dids {
				dids[n] = issuer(n)
			}
			flood(t, url, dids)
			for range 10 {
				for _, did := range []string{known, newcomer, otherHost} {
					if _, err := c.As(did).GetConvos(t.Context(), 0, ""); err != nil {
						t.Fatalf("%s: %v", did, err)
					}
				}
			}
		})
	}
}

// Connections that announce large bodies but send little of them do not use up the memory for requests.
func TestContentLengthIsNotCharged(t *testing.T) {
	t.Parallel()
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	c := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, c, 2)
	const connections, inFlightBytes = 48, 512 << 20
	headers := fmt.Sprintf("Content-Length: %d\r\nExpect: 100-continue\r\n", inFlightBytes/connections)
	for range connections {
		conn := dial(t, n.ClientAddr())
		if _, err := io.WriteString(conn, postHeader(t, "createConvo", headers)); err != nil {
			t.Fatal(err)
		}
		const reading = "HTTP/1.1 100 Continue\r\n\r\n"
		got := make([]byte, len(reading))
		if _, err := io.ReadFull(conn, got); err != nil || string(got) != reading {
			t.Fatalf("the node did not read the body: %q, %v", got, err)
		}
		if _, err := io.WriteString(conn, `{"groupId":"`+strings.Repeat("a", 256)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := harness.NewLedger().SendMessage(t.Context(), c, g, g.Members[0], 0); err != nil {
		t.Errorf("a message is refused: %v", err)
	}
}

// Too many requests without a valid token are refused. Clients with a valid token at the same
// address are not affected.
func TestRateLimitOfAddresses(t *testing.T) {
	t.Parallel()
	c, sign, url := startWithDIDs(t, func(c *config.Config) {
		c.Limits.RateRPS, c.Limits.TrustedProxies = config.Default().Limits.RateRPS, []string{"127.0.0.1"}
	})
	if _, err := c.As(known).GetConvos(t.Context(), 0, ""); err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	from := func(address, did string) int {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/xrpc/"+catbird.Prefix+"getConvos", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("X-Forwarded-For", "192.0.2.1, "+address)
		if did != "" {
			token, err := sign(did, catbird.Prefix+"getConvos")
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set("Authorization", "Bearer "+token)
		}
		resp, err := transport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		_ = resp.Body.Close()
		return resp.StatusCode
	}
	const flooding, other = "203.0.113.1", "203.0.113.2"
	tries := 0
	for ; from(flooding, "") == http.StatusUnauthorized; tries++ {
		if tries == 100_000 {
			t.Fatal("requests without a token are not limited")
		}
	}
	if tries < 200 {
		t.Errorf("requests are refused after %d requests, want at least 200", tries)
	}
	for _, tt := range []struct {
		address, did string
		status       int
	}{
		{flooding, known, http.StatusOK},
		{other, "", http.StatusUnauthorized},
		{other, newcomer, http.StatusOK},
	} {
		if got := from(tt.address, tt.did); got != tt.status {
			t.Errorf("%q from %s: status %d, want %d", tt.did, tt.address, got, tt.status)
		}
	}
}
