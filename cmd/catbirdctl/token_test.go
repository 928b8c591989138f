package main

import (
	"net/http"
	"strings"
	"testing"

	"catbird/server/config"
	"catbird/test/harness"
)

func TestToken(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t))
	t.Setenv("JWT_SECRET", harness.Secret)
	code, token, stderr := runTool(t, "token", "--url="+n.URL, "did:plc:alice")
	if code != exitOK {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	for range 2 { // the token is valid for several requests and methods
		for _, query := range []string{"getConvos", "getKeyPackages?dids=did:plc:bob"} {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.URL+"/xrpc/blue.catbird.mls."+query, nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(token))
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				t.Errorf("%s responds %s", query, resp.Status)
			}
		}
	}
	http.DefaultClient.CloseIdleConnections()

	t.Setenv("JWT_SECRET", "")
	if code, _, stderr := runTool(t, "token", "did:plc:alice"); code != exitFailure || !strings.Contains(stderr, "JWT_SECRET") {
		t.Errorf("without a secret: exit code %d, %s", code, stderr)
	}
}

func TestAudienceOfDomain(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), func(c *config.Config) { c.Auth.ServiceDID = "did:web:chat.test" })
	t.Setenv("JWT_SECRET", harness.Secret)
	t.Setenv("SERVICE_DID", "")
	t.Setenv("SERVICE_DOMAIN", "chat.test")
	for _, args := range [][]string{{"token", "did:plc:alice"}, {"load", "--duration=100ms", "--conversations=1"}} {
		if code, _, stderr := runTool(t, append(args, "--url="+n.URL)...); code != exitOK {
			t.Errorf("%s: exit code %d: %s", args[0], code, stderr)
		}
	}
}
