package security

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/bluesky-social/indigo/atproto/atcrypto"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/server/config"
	"catbird/test/harness"
)

// A node that starts during the outage accepts the keys that an earlier node has fetched.
func TestRestartDuringAnOutageOfTheDirectory(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		h := &accountHost{keys: map[string]atcrypto.PrivateKey{organizer: newKey(t), guest: newKey(t)}}
		var down atomic.Bool
		directory := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if down.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			h.ServeHTTP(w, r)
		}))
		defer directory.Close()
		start := func() *harness.Node {
			return harness.Start(t, database, func(c *config.Config) {
				c.Auth = config.Default().Auth
				c.Auth.ServiceDID, c.Auth.PLCURL, c.Auth.AllowPrivatePDS = service, directory.URL, true
			})
		}
		signIn := func(n *harness.Node, did string, key atcrypto.PrivateKey, want conversation.Code) {
			t.Helper()
			token := catbird.DIDKeys(map[string]atcrypto.PrivateKey{did: key}, service)
			_, err := harness.Client(t, func(c *catbird.Config) { c.Token = token }, n.URL).As(did).AccessToken(t.Context())
			if catbird.NameOf(err) != want || (err == nil) != (want == "") {
				t.Errorf("%s: got %v, want %q", did, err, want)
			}
		}

		first := start()
		signIn(first, organizer, h.keys[organizer], "")
		if err := first.Server.Stop(context.Background()); err != nil {
			t.Fatal(err)
		}
		down.Store(true)
		second := start()
		signIn(second, organizer, h.keys[organizer], "")
		signIn(second, organizer, newKey(t), conversation.Unavailable) // the account may have a new key
		signIn(second, guest, h.keys[guest], conversation.Unavailable)
	})
}
