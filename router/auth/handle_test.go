package auth

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/bluesky-social/indigo/atproto/identity"
	"github.com/bluesky-social/indigo/atproto/syntax"
)

// handleHosts answers for the hosts of all handles, and for the PLC directory.
type handleHosts struct{ did string }

func (h handleHosts) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	switch {
	case r.URL.Host == "moved.example.org":
		http.Redirect(w, r, "https://www.example.org"+r.URL.Path, http.StatusMovedPermanently)
	case r.URL.Host == "insecure.example.org":
		http.Redirect(w, r, "http://www.example.org"+r.URL.Path, http.StatusMovedPermanently)
	case r.URL.Host == "loop.example.org":
		http.Redirect(w, r, r.URL.String(), http.StatusFound)
	case r.URL.Path == "/.well-known/atproto-did":
		fmt.Fprint(w, h.did)
	default:
		fmt.Fprintf(w, `{"id":%q,"alsoKnownAs":["at://alice.example.org"]}`, r.URL.Path[1:])
	}
	return w.Result(), nil
}

// resolverOfHandles returns a resolver that queries no DNS.
func resolverOfHandles(t *testing.T, did string) *DIDResolver {
	r := NewResolver(ResolverConfig{PLCURL: "http://127.0.0.1:1", Transport: handleHosts{did}})
	t.Cleanup(r.Close)
	r.handles.(*identity.BaseDirectory).SkipDNSDomainSuffixes = []string{".example.org"}
	return r
}

func TestHandleMayRedirectOverHTTPS(t *testing.T) {
	r := resolverOfHandles(t, "did:plc:alice")
	for handle, want := range map[syntax.Handle]syntax.DID{"moved.example.org": "did:plc:alice", "insecure.example.org": "", "loop.example.org": ""} {
		if got, err := r.LookUpHandle(t.Context(), handle); got != want {
			t.Errorf("%s: got %q, %v; want %q", handle, got, err, want)
		}
	}
}

func TestHandleIsVerifiedInBothDirections(t *testing.T) {
	const did = "did:plc:abcdefghijklmnopqrstuvwx"
	r := resolverOfHandles(t, did)
	if got, err := r.ResolveHandle(t.Context(), "alice.example.org"); got != did {
		t.Errorf("got %q, %v", got, err)
	}
	if got, err := r.ResolveHandle(t.Context(), "mallory.example.org"); err == nil {
		t.Errorf("a handle that names the account of another resolves to %s", got)
	}
	if got, err := r.FindHandle(t.Context(), did); got != "alice.example.org" || err != nil {
		t.Errorf("got the handle %q, %v", got, err)
	}
	if got, err := r.FindHandle(t.Context(), "did:plc:zzzzzzzzzzzzzzzzzzzzzzzz"); got != "alice.example.org" || err == nil {
		t.Errorf("for an account that declares the handle of another: got %q, %v; want it with an error", got, err)
	}
}
