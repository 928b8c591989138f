package main

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"catbird/persistence"
	"catbird/router/admin"
	"catbird/router/moderation"
	"catbird/server/config"
	"catbird/test/harness"
)

func TestBansShowHandles(t *testing.T) {
	t.Parallel()
	const did = "did:plc:aaaaaaaaaaaaaaaaaaaaaaaa"
	directory := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		// One response serves as the DID document and as the resolved handle.
		fmt.Fprintf(w, `{"id":%q,"alsoKnownAs":["at://mallory.test"],"did":%[1]q}`, did)
	}))
	defer directory.Close()
	n := harness.Start(t, harness.SQLite(t), func(c *config.Config) {
		c.Auth.DevTokens, c.Auth.JWTSecret, c.Auth.ServiceDID, c.Auth.PLCURL = false, "", "did:web:chat.test", directory.URL
		c.Site.HandleResolver, c.Auth.AllowPrivatePDS = directory.URL, true
	})
	expectOutput(t, n, "ban "+did, exitOK, "is banned", "unknown")
	expectOutput(t, n, "bans", exitOK, "mallory.test  ", "")
}

func TestReportsShowHandles(t *testing.T) {
	var r persistence.Report
	r.Reporter, r.Sender = "did:plc:alice", "did:plc:bob#phone"
	lookUp := func(...string) handles {
		return handles{"did:plc:alice": {Handle: "alice.test"}, "did:plc:bob": {Handle: "bob.test"}}
	}
	var out strings.Builder
	err := errors.Join(writeReports(&out, admin.ReportsPage{Reports: []persistence.Report{r}}, lookUp), writeReport(&out, moderation.Report{Report: r, Versions: make([]moderation.Version, 1)}, lookUp))
	if err != nil || strings.Count(out.String(), "bob.test") != 2 || !strings.Contains(out.String(), "did:plc:alice (alice.test)") {
		t.Errorf("got %v and:\n%s", err, &out)
	}
}
