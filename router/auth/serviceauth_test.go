package auth

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/bluesky-social/indigo/atproto/atcrypto"

	"catbird/conversation"
)

func TestAudiences(t *testing.T) {
	t.Parallel()
	now := newClock()
	for configured, accepted := range map[string][]string{"": {"", "#catbird_mls"}, "#chat": {"", "#catbird_mls", "#chat"}} {
		v := newVerifier(t, Config{JWTSecret: []byte(secret), ServiceDID: service + configured, Clock: now.Now})
		for _, suffix := range []string{"", "#catbird_mls", "#chat", "#", "#atproto_labeler", "#catbird_mls2", "#chat#catbird_mls", ".example", ":path"} {
			_, err := v.Verify(t.Context(), hs256Token(validClaims(now, object{"aud": service + suffix})), nsid, nil)
			if slices.Contains(accepted, suffix) != (err == nil) || err != nil && conversation.CodeOf(err) != conversation.InvalidToken {
				t.Errorf("service %q, audience %q: got %v", service+configured, service+suffix, err)
			}
		}
	}
}

func TestPrivateDirectory(t *testing.T) {
	t.Parallel()
	key := newK256(t)
	doc := document(t, alice, key)
	directory := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/"+alice {
			http.Redirect(w, r, "/"+alice, http.StatusFound)
		} else if err := json.NewEncoder(w).Encode(doc); err != nil {
			t.Error(err)
		}
	}))
	defer directory.Close()
	r := NewResolver(ResolverConfig{PLCURL: directory.URL + "/"})
	defer r.Close()
	if got, err := r.Key(t.Context(), alice); err != nil || !got.Equal(publicKey(t, key)) {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := r.Key(t.Context(), bob); err == nil || errors.Is(err, ErrNoKey) {
		t.Errorf("a redirect: got %v, want a temporary error", err)
	}
	// The client for did:web cannot reach the same server.
	for url, want := range map[string]error{directory.URL: errNotHTTPS, "https://" + directory.Listener.Addr().String(): errNotPublic} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := r.directory.HTTPClient.Do(req)
		if err == nil {
			err = resp.Body.Close()
		}
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", url, err, want)
		}
	}
}

func TestKeyID(t *testing.T) {
	t.Parallel()
	now, key := newClock(), newP256(t)
	v := newVerifier(t, Config{Resolver: &fakeResolver{keys: map[string]atcrypto.PublicKey{alice: publicKey(t, key)}}, Clock: now.Now})
	for _, test := range []struct {
		name string
		kid  any
		want conversation.Code
	}{
		{"kid", "#atproto", ""},
		{"kid", alice + "#atproto", ""},
		{"kid", "#atproto_label", conversation.InvalidToken},
		{"kid", "atproto", conversation.InvalidToken},
		{"kid", alice, conversation.InvalidToken},
		{"kid", bob + "#atproto", conversation.InvalidToken},
		{"kid", 1, conversation.InvalidToken},
		{"KID", "#atproto_label", conversation.InvalidToken},
	} {
		signed := encodePart(object{"alg": "ES256", test.name: test.kid}) + "." + encodePart(validClaims(now, object{"iss": alice + "#phone"}))
		signature, err := key.HashAndSign([]byte(signed))
		if err != nil {
			t.Fatal(err)
		}
		if _, err = v.Verify(t.Context(), signed+"."+strictBase64.EncodeToString(signature), nsid, nil); conversation.CodeOf(err) != test.want {
			t.Errorf("%s %v: got %v, want %q", test.name, test.kid, err, test.want)
		}
	}
}
