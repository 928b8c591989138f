package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/bluesky-social/indigo/atproto/identity"
	"github.com/bluesky-social/indigo/atproto/syntax"

	"catbird/persistence/sqlite"
	"catbird/router/moderation"
	"catbird/test/sqlitetest"
)

// newPrivateAPI returns the API of a private service, in a network where only the handle alice.example.org resolves.
func newPrivateAPI(t *testing.T, allowed []string) *API {
	store, err := sqlite.Open(t.Context(), sqlite.Config{Dir: sqlitetest.Dir(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	return New(Config{Cluster: &fakeCluster{}, Verdicts: noVerdicts{}, Logger: slog.New(slog.DiscardHandler), Moderation: Moderation{
		Gate: moderation.NewGate(store, moderation.Policy{Private: true, Allowed: allowed}, func() {}),
		ResolveHandle: func(_ context.Context, handle syntax.Handle) (string, error) {
			if handle != "alice.example.org" {
				return "", identity.ErrHandleNotFound
			}
			return "did:plc:alice", nil
		},
		FindHandle: func(_ context.Context, did string) (string, error) {
			switch did {
			case "did:plc:alice":
				return "alice.example.org", nil
			case "did:plc:carol", "did:plc:impostor":
				return "carol.example.org", identity.ErrHandleNotFound
			}
			return "", identity.ErrDIDNotFound
		},
	}})
}

func TestAllowByHandle(t *testing.T) {
	a := newPrivateAPI(t, nil)
	const alice = `{"did":"did:plc:alice","handle":"alice.example.org"`
	for _, c := range []struct{ method, account, want string }{
		{"PUT", " @Alice.Example.org", alice + `,"allowed":true,"wasAllowed":false`},
		{"PUT", "alice.exmple.org", "cannot resolve the handle"},
		{"GET", "", `"accounts":[` + alice + `}]`},
		{"DELETE", "https://bsky.app/profile/alice.example.org/post/1", alice + `,"allowed":false,"wasAllowed":true`},
		{"GET", "", `"private":true,"accounts":[]`},
		{"DELETE", "alice.example.org", "nobody was removed; if alice.example.org had another owner"},
		{"PUT", "did:plc:typo", "did:plc:typo is unknown"},
	} {
		if got := request(a, c.method, strings.TrimSuffix("/allowed/"+url.PathEscape(c.account), "/"), "").Body.String(); !strings.Contains(got, c.want) {
			t.Errorf("%s %s: got %s, want %s", c.method, c.account, got, c.want)
		}
	}
}

// Carol has deactivated her account, so her handle does not resolve. Her DID document still names it.
func TestDisallowByHandleThatDoesNotResolve(t *testing.T) {
	a := newPrivateAPI(t, []string{"did:plc:alice", "did:plc:carol", "did:plc:impostor"})
	for _, c := range []struct{ method, path, want string }{
		{"GET", "", `{"did":"did:plc:carol","unverifiedHandle":"carol.example.org"}`},
		{"DELETE", "/carol.example.org", "did:plc:carol, did:plc:impostor"},
		{"DELETE", "/did:plc:impostor", `"wasAllowed":true`},
		{"PUT", "/carol.example.org", "cannot resolve the handle"},
		{"DELETE", "/@Carol.example.org", `"did:plc:carol","unverifiedHandle":"carol.example.org","allowed":false,"wasAllowed":true`},
		{"DELETE", "/carol.example.org", "cannot resolve the handle"},
		{"GET", "", `"accounts":[{"did":"did:plc:alice","handle":"alice.example.org"}]`},
	} {
		if got := request(a, c.method, "/allowed"+c.path, "").Body.String(); !strings.Contains(got, c.want) {
			t.Errorf("%s %s: got %s, want %s", c.method, c.path, got, c.want)
		}
	}
}

func TestAllowedAccountsArePaged(t *testing.T) {
	var want, got []string
	for i := range 2*moderationPage + 1 {
		want = append(want, fmt.Sprintf("did:plc:%03d", i))
	}
	a := newPrivateAPI(t, want)
	for cursor := ""; len(got) == 0 || cursor != ""; {
		var page AllowedPage
		if err := json.NewDecoder(request(a, "GET", "/allowed?cursor="+cursor, "").Body).Decode(&page); err != nil || len(page.Accounts) == 0 {
			t.Fatalf("got %+v, %v", page, err)
		}
		for _, account := range page.Accounts {
			got = append(got, account.DID)
		}
		cursor = page.Cursor
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestHandles(t *testing.T) {
	a := newPrivateAPI(t, nil)
	for query, want := range map[string]string{
		"did=did:plc:alice&did=did:plc:gone": `[{"did":"did:plc:alice","handle":"alice.example.org"},{"did":"did:plc:gone"}]`,
		"did=did:plc:impostor":               `"unverifiedHandle":"carol.example.org"`,
		"did=alice":                          "at most 100 DIDs",
	} {
		if got := request(a, "GET", "/handles?"+query, "").Body.String(); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}
