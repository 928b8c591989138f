package auth

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

// handleHosts answers for the hosts of all handles, and for the PLC directory.
type handleHosts struct{ did string }

func (h handleHosts) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r.URL.Path == "/.well-known/atproto-did" {
		fmt.Fprint(w, h.did)
	} else {
		fmt.Fprintf(w, `{"id":%q,"alsoKnownAs":["at://alice.example.org"]}`, h.did)
	}
	return w.Result(), nil
}

func TestHandleIsVerifiedInBothDirections(t *testing.T) {
	const did = "did:plc:abcdefghijklmnopqrstuvwx"
	r := NewResolver(ResolverConfig{PLCURL: "http://127.0.0.1:1", Transport: handleHosts{did}})
	defer r.Close()
	r.directory.SkipDNSDomainSuffixes = []string{".example.org"}
	if got, err := r.ResolveHandle(t.Context(), "alice.example.org"); got != did {
		t.Errorf("got %q, %v", got, err)
	}
	if got, err := r.ResolveHandle(t.Context(), "mallory.example.org"); err == nil {
		t.Errorf("a handle that names the account of another resolves to %s", got)
	}
	if got, err := r.FindHandle(t.Context(), did); got != "alice.example.org" {
		t.Errorf("got the handle %q, %v", got, err)
	}
}
