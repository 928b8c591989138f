package auth

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bluesky-social/indigo/atproto/atcrypto"

	"catbird/conversation"
	"catbird/persistence"
)

// signInWorld is a node's authentication, with a directory and a PDS on loopback.
type signInWorld struct {
	t        *testing.T
	clock    *fakeClock
	key      atcrypto.PrivateKey
	resolver *DIDResolver
	checker  *StatusChecker
	verifier *Verifier
	outage   atomic.Pointer[http.HandlerFunc] // if set, it responds in place of the directory
	requests atomic.Int32                     // to the directory
	inactive atomic.Bool
}

func newSignInWorld(t *testing.T) *signInWorld {
	t.Helper()
	w := &signInWorld{t: t, clock: newClock(), key: newP256(t)}
	pds := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(out, `{"did":%q,"active":%v}`, alice, !w.inactive.Load())
	}))
	t.Cleanup(pds.Close)
	doc := document(t, alice, w.key)
	doc["service"] = []any{object{"id": "#atproto_pds", "serviceEndpoint": pds.URL}}
	directory := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		w.requests.Add(1)
		if outage := w.outage.Load(); outage != nil {
			(*outage)(out, r)
		} else if err := json.NewEncoder(out).Encode(doc); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(directory.Close)
	log := slog.New(slog.DiscardHandler)
	w.resolver = NewResolver(ResolverConfig{PLCURL: directory.URL, Clock: w.clock.Now, Timeout: time.Minute, Logger: log})
	t.Cleanup(w.resolver.Close)
	w.checker = NewStatusChecker(StatusConfig{
		PLCURL: directory.URL, AllowPrivatePDS: true, Wait: time.Minute, Clock: w.clock.Now, Logger: log,
		Resolver: w.resolver,
	})
	t.Cleanup(w.checker.Close)
	w.verifier = newVerifier(t, Config{Resolver: w.resolver, Clock: w.clock.Now})
	return w
}

// signIn does what createSession does after some time, and checks its result and its requests to the directory.
func (w *signInWorld) signIn(after time.Duration, key atcrypto.PrivateKey, want conversation.Code, requests int32) {
	w.t.Helper()
	w.clock.Add(after)
	caller, err := w.verifier.Verify(w.t.Context(), signWith(w.t, key, "ES256", validClaims(w.clock, nil)), nsid, nil)
	if err == nil {
		err = w.checker.Check(w.t.Context(), caller.DID, 0)
	}
	wantCode(w.t, err, want)
	w.resolver.wg.Wait()
	if got := w.requests.Swap(0); got != requests {
		w.t.Errorf("the directory has received %d requests, want %d", got, requests)
	}
}

func (w *signInWorld) fail(h http.HandlerFunc) { w.outage.Store(&h) }

func TestSessionAsksTheDirectoryOnce(t *testing.T) {
	t.Parallel()
	w := newSignInWorld(t)
	for _, after := range []time.Duration{0, time.Minute, 11 * time.Minute, 2 * time.Hour} {
		w.signIn(after, w.key, "", 1)
	}
	w.inactive.Store(true)
	w.signIn(11*time.Minute, w.key, conversation.AccountInactive, 1)
}

func TestOutageOfTheDirectory(t *testing.T) {
	t.Parallel()
	for name, outage := range map[string]http.HandlerFunc{
		"403": responding(403, ""), "429": responding(429, ""), "500": responding(500, ""), "redirect": responding(302, ""),
		"a proxy's page": responding(200, "<html>"), "a proxy's JSON": responding(200, "{}"),
	} {
		t.Run(name, func(t *testing.T) {
			w := newSignInWorld(t)
			w.fail(outage)
			w.signIn(0, w.key, conversation.Unavailable, 1)
			w.outage.Store(nil)
			w.signIn(time.Minute, w.key, "", 1)

			w.fail(outage)
			w.signIn(time.Hour, w.key, "", 1)
			w.signIn(48*time.Hour, w.key, "", 1)
			w.signIn(time.Minute, newP256(t), conversation.Unavailable, 1) // the account may have a new key
			w.signIn(persistence.SigningKeyLife, w.key, conversation.Unavailable, 1)
		})
	}
}

func TestOldKeyEndsWithItsDocument(t *testing.T) {
	t.Parallel()
	w := newSignInWorld(t)
	w.signIn(0, w.key, "", 1)
	w.fail(responding(410, ""))
	w.signIn(2*time.Hour, w.key, conversation.InvalidToken, 1)
}

func TestRetryAfterOfTheDirectory(t *testing.T) {
	t.Parallel()
	for _, header := range []string{"600", newClock().Now().Add(11 * time.Minute).Format(http.TimeFormat)} {
		w := newSignInWorld(t)
		w.signIn(0, w.key, "", 1)
		w.fail(func(out http.ResponseWriter, _ *http.Request) {
			out.Header().Set("Retry-After", header)
			out.WriteHeader(http.StatusTooManyRequests)
		})
		w.signIn(time.Minute, w.key, "", 1)
		w.outage.Store(nil)
		w.signIn(5*time.Minute, w.key, "", 0)
		w.signIn(4*time.Minute+time.Second, newP256(t), conversation.Unavailable, 0)
		w.signIn(time.Minute, w.key, "", 1)
	}
}
