package security

import (
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	catbird "catbird/clients/go"
	"catbird/server/config"
	"catbird/test/harness"
)

// A client signs tokens for many services. The operator of another service must not
// be able to use the tokens that it receives here.
func TestTokensForOtherServicesAreRefused(t *testing.T) {
	const us = "did:web:chat.example"
	publish := catbird.Prefix + "publishKeyPackage"
	body := fmt.Sprintf(`{"keyPackage":%q,"cipherSuite":%q}`, b64("a key package"), suite)
	for name, change := range map[string]harness.Option{
		"default":              func(*config.Config) {},
		"lxm may be left out":  func(c *config.Config) { c.Auth.EnforceLXM = false },
		"tokens may be reused": func(c *config.Config) { c.Auth.EnforceJTI = false },
	} {
		t.Run(name, func(t *testing.T) {
			i := newInjector(t, harness.Start(t, harness.SQLite(t), change, func(c *config.Config) { c.Auth.ServiceDID = us }))
			call := func(claims jwt.MapClaims) int {
				all := jwt.MapClaims{"iss": alice, "aud": us, "lxm": publish, "jti": rand.Text(), "exp": time.Now().Add(time.Minute).Unix()}
				maps.Copy(all, claims)
				token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, all).SignedString([]byte(harness.Secret))
				if err != nil {
					t.Fatal(err)
				}
				status, _ := i.send(http.MethodPost, i.node.URL+"/xrpc/"+publish, strings.NewReader(body), http.Header{"Authorization": {"Bearer " + token}})
				return status
			}
			for what, claims := range map[string]jwt.MapClaims{
				"feed generator": {"aud": "did:web:feed.example", "lxm": "app.bsky.feed.getFeedSkeleton"},
				"other service":  {"aud": "did:web:feed.example"},
				"other method":   {"lxm": "app.bsky.feed.getFeedSkeleton"},
				"two days":       {"exp": time.Now().Add(48 * time.Hour).Unix()},
			} {
				if status := call(claims); status != http.StatusUnauthorized {
					t.Errorf("%s: status %d, want 401", what, status)
				}
			}
			if status := call(nil); status != http.StatusOK {
				t.Errorf("a token for this service: status %d, want 200", status)
			}
		})
	}
}
