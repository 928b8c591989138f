package server_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/bluesky-social/indigo/atproto/identity"

	catbird "catbird/clients/go"
	"catbird/server/config"
	"catbird/server/telemetry"
	"catbird/test/harness"
)

// A node with DEV_TOKENS and without JWT_SECRET logs a secret with which tokens can be signed.
func TestDevelopmentSecretIsLogged(t *testing.T) {
	levels, err := telemetry.ParseLevels("warn")
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	n := harness.StartWithLogger(t, telemetry.NewLogger(&log, levels, telemetry.FormatJSON), harness.SQLite(t),
		func(c *config.Config) { c.Auth.JWTSecret = "" })
	var line struct {
		Secret string `json:"JWT_SECRET"`
	}
	if err := json.NewDecoder(&log).Decode(&line); err != nil || len(line.Secret) < 32 {
		t.Fatalf("no secret in the first line of the log: %v", err)
	}
	c := harness.Client(t, func(c *catbird.Config) { c.Token = catbird.HS256([]byte(line.Secret), "") }, n.URL)
	if _, err := c.As("did:plc:alice").GetConvos(t.Context(), 1, ""); err != nil {
		t.Error(err)
	}
}

func TestCORS(t *testing.T) {
	const app = "https://app.example.org"
	for _, test := range []struct {
		name, origin string
		allowed      []string // CORS_ORIGINS
		want         string   // Access-Control-Allow-Origin
	}{
		{"by default", app, nil, ""},
		{"allowed", app, []string{"https://other.example.org", app}, app},
		{"another website", "https://evil.example.org", []string{app}, ""},
		{"all websites", app, []string{"*"}, "*"},
	} {
		t.Run(test.name, func(t *testing.T) {
			n := harness.Start(t, harness.SQLite(t), func(c *config.Config) { c.Server.CORSOrigins = test.allowed })
			for _, method := range []string{http.MethodOptions, http.MethodPost} {
				req, err := http.NewRequestWithContext(t.Context(), method, n.URL+"/xrpc/blue.catbird.mls.createSession", nil)
				if err != nil {
					t.Fatal(err)
				}
				req.Header.Set("Origin", test.origin)
				if method == http.MethodOptions { // a preflight request
					req.Header.Set("Access-Control-Request-Method", http.MethodPost)
					req.Header.Set("Access-Control-Request-Headers", "authorization,catbird-owner,content-type")
				}
				resp, err := http.DefaultClient.Do(req)
				if err != nil {
					t.Fatal(err)
				}
				resp.Body.Close()
				if got := resp.Header.Get("Access-Control-Allow-Origin"); got != test.want {
					t.Errorf("%s: Access-Control-Allow-Origin is %q, want %q", method, got, test.want)
				}
				if got := resp.Header.Get("Access-Control-Expose-Headers"); method == http.MethodPost && test.want != "" && !strings.Contains(got, catbird.HeaderOwner) {
					t.Errorf("Access-Control-Expose-Headers is %q, want it to include %s", got, catbird.HeaderOwner)
				}
			}
			http.DefaultClient.CloseIdleConnections()
		})
	}
}

func TestXRPCHealth(t *testing.T) {
	status, _, body := harness.Get(t, harness.Start(t, harness.SQLite(t)).URL+"/xrpc/_health")
	var fields map[string]string
	if err := json.Unmarshal([]byte(body), &fields); err != nil || status != http.StatusOK || len(fields) != 1 || fields["version"] == "" {
		t.Errorf("got %d %s, want only the version", status, body)
	}
}

func TestDIDDocument(t *testing.T) {
	for _, test := range []struct{ serviceDID, publicURL, id, service, endpoint string }{
		{"did:web:chat.test%3A8443", "", "did:web:chat.test%3A8443", "catbird_mls", "https://chat.test:8443"},
		{"did:web:chat.test#mls", "https://api.chat.test", "did:web:chat.test", "mls", "https://api.chat.test"},
		{serviceDID: "did:plc:service", publicURL: "https://chat.test"},
	} {
		t.Run(test.serviceDID, func(t *testing.T) {
			n := harness.Start(t, harness.SQLite(t), func(c *config.Config) {
				c.Auth.ServiceDID, c.Server.PublicURL = test.serviceDID, test.publicURL
			})
			status, header, body := harness.Get(t, n.URL+"/.well-known/did.json")
			if test.id == "" {
				if status != http.StatusNotFound {
					t.Errorf("got %d %s, want 404", status, body)
				}
				return
			}
			var document identity.DIDDocument
			if err := json.Unmarshal([]byte(body), &document); err != nil || status != http.StatusOK || header.Get("Access-Control-Allow-Origin") != "*" {
				t.Fatalf("got %d %v %s: %v", status, header, body, err)
			}
			if id := identity.ParseIdentity(&document); id.DID.String() != test.id || id.GetServiceEndpoint(test.service) != test.endpoint {
				t.Errorf("got %s, want %+v", body, test)
			}
		})
	}
}
