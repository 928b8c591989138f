package upgrade

import (
	"fmt"
	"maps"
	"net/http"
	"testing"

	"catbird/router/admin"
	"catbird/server/config"
	"catbird/test/harness"
)

func TestReleasedDatabases(t *testing.T) {
	if *record != "" {
		recordRelease(t, *record)
		return
	}
	for _, release := range releases {
		for _, store := range []string{"sqlite", "postgres"} {
			for _, actors := range []bool{true, false} {
				if !actors && testing.Short() {
					continue
				}
				t.Run(fmt.Sprintf("%s/%s/actors=%v", release, store, actors), func(t *testing.T) {
					f := openFixture(t, release, store)
					n := harness.Start(t, f.database, harness.Actors(actors), func(c *config.Config) { c.Auth.EnforceJTI, c.Auth.EnforceLXM = false, false })
					f.check(t, n.URL)
					checkNewWrites(t, n.URL)
					checkIntegrity(t, n.Admin(t))
				})
			}
		}
	}
}

func checkIntegrity(t *testing.T, node *admin.Client) {
	t.Helper()
	if found, err := node.Integrity(t.Context(), ""); err != nil || !found.Clean() {
		t.Errorf("integrity check: %+v, %v", found, err)
	}
}

// check retries all writes, and then repeats all reads, which shows that no retry was stored.
func (f *fixture) check(t *testing.T, url string) {
	t.Helper()
	for _, e := range f.Writes {
		f.checkResponse(t, url, e)
		e.Body = maps.Clone(e.Body)
		maps.Copy(e.Body, e.Conflict)
		if _, got := e.call(t, url); !f.contains(got, object{"error": "IdempotencyConflict"}) {
			t.Errorf("%s %v: got %v, want IdempotencyConflict", e.Endpoint, e.Body, got)
		}
	}
	for _, e := range f.Reads {
		f.checkResponse(t, url, e)
	}
}

func (f *fixture) checkResponse(t *testing.T, url string, e exchange) {
	t.Helper()
	if status, got := e.call(t, url); status != http.StatusOK || !f.contains(got, e.Response) {
		t.Errorf("%s: %s %v:\n got %d %v\nwant %v", e.Caller, e.Endpoint, e.Body, status, got, e.Response)
	}
}

// checkNewWrites continues a conversation of the script, which ended at epoch 5 and seq 9.
func checkNewWrites(t *testing.T, url string) {
	t.Helper()
	var f fixture
	add := write(alice, "addMembers", "new", object{"convoId": "aa01", "didList": []string{dave}, "commit": b64("commit 6"), "groupInfo": b64("info 6")}, nil)
	add.Response = object{"newEpoch": 6.0}
	send := message(dave, "aa01", "new", 6)
	send.Response = object{"seq": 11.0}
	for _, e := range []exchange{
		add, send, add, send,
		{Caller: bob, Endpoint: "getGroupInfo?convoId=aa01", Response: object{"epoch": 6.0}},
		{Caller: bob, Endpoint: "getMessages?convoId=aa01&sinceSeq=10", Response: object{"messages": []any{object{"sender": dave}}}},
		write(bob, "createConvo", "new", object{"groupId": "bb01", "cipherSuite": suite, "initialMembers": []string{carol}}, nil),
	} {
		if e.Response == nil {
			e.Response = object{}
		}
		f.checkResponse(t, url, e)
	}
}
