package auth

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bluesky-social/indigo/atproto/atcrypto"

	"catbird/conversation"
	"catbird/persistence"
)

// fakeInternet is a server that responds for all hosts.
type fakeInternet struct {
	t   testing.TB
	now *fakeClock

	mu       sync.Mutex
	docs     map[string]any // by host and path: a JSON value, an int for a status or a string for a body
	requests map[string]int // by host and path
	block    chan struct{}  // if not nil, responses wait until it is closed
	received chan struct{}  // one value for each request
}

func newFakeInternet(t testing.TB) (*fakeInternet, *DIDResolver) {
	w := &fakeInternet{t: t, now: newClock(), docs: map[string]any{}, requests: map[string]int{}, received: make(chan struct{}, 1000)}
	s := httptest.NewTLSServer(w)
	t.Cleanup(s.Close)
	transport := &http.Transport{
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, s.Listener.Addr().String())
		},
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // the server has one certificate for all hosts
	}
	r := NewResolver(ResolverConfig{Transport: transport, Clock: w.now.Now, Concurrency: 4, Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(transport.CloseIdleConnections)
	t.Cleanup(r.Close)
	return w, r
}

func (w *fakeInternet) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	url := r.Host + r.URL.Path
	w.mu.Lock()
	w.requests[url]++
	doc, block := w.docs[url], w.block
	w.mu.Unlock()
	w.received <- struct{}{}
	if block != nil {
		<-block
	}
	switch doc := doc.(type) {
	case nil:
		out.WriteHeader(http.StatusNotFound)
	case int:
		out.Header().Set("Location", "https://elsewhere.example/")
		out.WriteHeader(doc)
	case string:
		out.Write([]byte(doc))
	default:
		json.NewEncoder(out).Encode(doc)
	}
}

func (w *fakeInternet) set(url string, doc any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.docs[url] = doc
}

func (w *fakeInternet) requestsFor(url string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.requests[url]
}

const (
	plcAlice = "plc.directory/" + alice
	web      = "did:web:chat.example.com"
	webDoc   = "chat.example.com/.well-known/did.json"
)

func document(t testing.TB, did string, k atcrypto.PrivateKey) map[string]any {
	return map[string]any{"id": did, "verificationMethod": []any{
		map[string]any{"id": did + "#other", "type": "Multikey", "controller": did, "publicKeyMultibase": publicKey(t, newP256(t)).Multibase()},
		map[string]any{"id": did + "#atproto", "type": "Multikey", "controller": did, "publicKeyMultibase": publicKey(t, k).Multibase()},
	}}
}

func TestResolve(t *testing.T) {
	t.Parallel()
	w, r := newFakeInternet(t)
	p, k := newP256(t), newK256(t)
	w.set(plcAlice, document(t, alice, p))
	w.set(webDoc, document(t, web, k))
	for did, want := range map[string]atcrypto.PrivateKey{alice: p, web: k} {
		got, err := r.Key(t.Context(), did)
		if err != nil || !got.Equal(publicKey(t, want)) {
			t.Errorf("%s: got %v, %v", did, got, err)
		}
	}
}

func TestVerifyWithDIDResolver(t *testing.T) {
	t.Parallel()
	w, r := newFakeInternet(t)
	older, newer := newK256(t), newP256(t)
	w.set(plcAlice, document(t, alice, older))
	v := newVerifier(t, Config{Resolver: r, EnforceJTI: true, Clock: w.now.Now})
	verify := func(k atcrypto.PrivateKey, alg, jti string, want conversation.Code) {
		t.Helper()
		_, err := v.Verify(t.Context(), signWith(t, k, alg, validClaims(w.now, object{"jti": jti})), nsid, nil)
		wantCode(t, err, want)
	}
	verify(older, "ES256K", "1", "")
	w.set(plcAlice, document(t, alice, newer))
	verify(newer, "ES256", "2", conversation.InvalidToken) // the document was fetched recently
	w.now.Add(31 * time.Second)
	verify(newer, "ES256", "3", "")
	verify(older, "ES256K", "4", conversation.InvalidToken)
	verify(older, "ES256K", "5", conversation.InvalidToken)
	if n := w.requestsFor(plcAlice); n != 2 {
		t.Errorf("the document was fetched %d times, want 2: forged tokens must not cause more", n)
	}
}

func TestResolveFails(t *testing.T) {
	t.Parallel()
	key := newP256(t)
	noKey := map[string]any{"id": web}
	foreign := document(t, web, key)
	foreign["verificationMethod"].([]any)[1].(map[string]any)["controller"] = alice
	broken := document(t, web, key)
	broken["verificationMethod"].([]any)[1].(map[string]any)["publicKeyMultibase"] = "zQ3sh"
	for name, tt := range map[string]struct {
		did       string
		doc       any
		permanent bool
	}{
		"not found":                  {web, nil, true},
		"gone":                       {web, http.StatusGone, true},
		"redirect":                   {web, http.StatusFound, true},
		"server error":               {web, http.StatusInternalServerError, false},
		"too many requests":          {web, http.StatusTooManyRequests, false},
		"document of another DID":    {web, document(t, alice, key), true},
		"no key":                     {web, noKey, true},
		"key of another DID":         {web, foreign, true},
		"broken key":                 {web, broken, true},
		"not JSON":                   {web, "<html>", true},
		"other JSON":                 {web, "[1]", true},
		"empty":                      {web, "", true},
		"too large":                  {web, `{"id":"` + web + `","x":"` + strings.Repeat("x", maxDocumentSize) + `"}`, true},
		"another method":             {"did:key:zQ3shXjHeiBuRCKmM36cuYnm7YEMzhGnCmCyW92sRJ9pribSF", nil, true},
		"not a DID":                  {"alice", nil, true},
		"a short did:plc":            {"did:plc:alice", nil, true},
		"invalid did:plc characters": {"did:plc:alice%2e%2e2222222222222", nil, true},
		"port":                       {"did:web:chat.example.com%3A8443", nil, true},
		"path":                       {"did:web:chat.example.com:u:alice", nil, true},
		"localhost":                  {"did:web:localhost", nil, true},
		"address":                    {"did:web:127.0.0.1", nil, true},
		"local name":                 {"did:web:db.internal", nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, r := newFakeInternet(t)
			w.set(webDoc, tt.doc)
			got, err := r.Key(t.Context(), tt.did)
			if err == nil || errors.Is(err, ErrNoKey) != tt.permanent {
				t.Errorf("got %v, %v; want an error, permanent: %v", got, err, tt.permanent)
			}
		})
	}
}

func TestResolverCaches(t *testing.T) {
	t.Parallel()
	w, r := newFakeInternet(t)
	key := newP256(t)
	lookUp := func(did string, ok bool, url string, requests int) {
		t.Helper()
		if _, err := r.Key(t.Context(), did); (err == nil) != ok {
			t.Errorf("%s: got error %v", did, err)
		}
		if n := w.requestsFor(url); n != requests {
			t.Errorf("%s was fetched %d times, want %d", url, n, requests)
		}
	}
	w.set(plcAlice, document(t, alice, key))
	lookUp(alice, true, plcAlice, 1)
	lookUp(alice, true, plcAlice, 1)
	lookUp(web, false, webDoc, 1)
	lookUp(web, false, webDoc, 1)
	w.now.Add(31 * time.Second)
	lookUp(web, false, webDoc, 2)
	lookUp(alice, true, plcAlice, 1)

	w.now.Add(10 * time.Minute)
	w.set(plcAlice, http.StatusInternalServerError)
	if _, err := r.Key(t.Context(), alice); err != nil { // the cached key stays in use
		t.Error(err)
	}
	r.wg.Wait() // for the fetch in the background
	lookUp(alice, true, plcAlice, 2)
	w.now.Add(persistence.SigningKeyLife)
	lookUp(alice, false, plcAlice, 3) // but not forever
	lookUp(alice, false, plcAlice, 3)
	w.set(plcAlice, document(t, alice, key))
	w.now.Add(failureTTL)
	lookUp(alice, true, plcAlice, 4)
}

// Anyone can send tokens with bogus DIDs. They must not evict keys from the cache.
func TestInventedDIDsDoNotEvictKeys(t *testing.T) {
	t.Parallel()
	doc, err := json.Marshal(document(t, web, newP256(t)))
	if err != nil {
		t.Fatal(err)
	}
	r := NewResolver(ResolverConfig{Transport: bodyTransport(doc), CacheSize: 8, Clock: newClock().Now, Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(r.Close)
	if _, err := r.Key(t.Context(), web); err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		if _, err := r.Key(t.Context(), fmt.Sprintf("did:web:x%d.example.com", i)); !errors.Is(err, ErrNoKey) {
			t.Fatal(err)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.keys.Contains(web) || r.noKeys.Len() > 2 {
		t.Errorf("key cached: %v; %d bogus DIDs cached, want at most 2", r.keys.Contains(web), r.noKeys.Len())
	}
}

func TestConcurrentLookupsShareOneFetch(t *testing.T) {
	t.Parallel()
	w, r := newFakeInternet(t)
	w.set(plcAlice, document(t, alice, newP256(t)))
	w.block = make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { // a caller that disconnects does not stop the fetch
		if _, err := r.Key(ctx, alice); !errors.Is(err, context.Canceled) {
			t.Errorf("the disconnected caller got %v", err)
		}
	})
	<-w.received
	cancel()
	for range 10 {
		wg.Go(func() {
			if _, err := r.Key(t.Context(), alice); err != nil {
				t.Error(err)
			}
		})
	}
	close(w.block)
	wg.Wait()
	if n := w.requestsFor(plcAlice); n != 1 {
		t.Errorf("fetched %d times, want once", n)
	}
}

func TestConcurrentFetchesAreLimited(t *testing.T) {
	t.Parallel()
	w, r := newFakeInternet(t)
	w.set(plcAlice, document(t, alice, newP256(t)))
	w.block = make(chan struct{})
	var wg sync.WaitGroup
	for i := range 4 {
		wg.Go(func() { r.Key(t.Context(), fmt.Sprintf("did:web:slow%d.com", i)) })
		<-w.received
	}
	_, err := r.Key(t.Context(), web)
	wantCode(t, err, conversation.Overloaded)
	wg.Go(func() { // the limit of the other method is separate
		if _, err := r.Key(t.Context(), alice); err != nil {
			t.Error(err)
		}
	})
	<-w.received
	close(w.block)
	wg.Wait()
	if _, err := r.Key(t.Context(), web); !errors.Is(err, ErrNoKey) {
		t.Errorf("got %v after the other fetches, want ErrNoKey", err)
	}
}

// Accounts with a cached key are served even if the key is due for a refresh and all fetches
// for unknown DIDs hang.
func TestCachedKeysDoNotWaitForFetches(t *testing.T) {
	t.Parallel()
	w, r := newFakeInternet(t)
	older, newer := newP256(t), newP256(t)
	w.set(plcAlice, document(t, alice, older))
	w.set(webDoc, document(t, web, older))
	for _, did := range []string{alice, web} {
		if _, err := r.Key(t.Context(), did); err != nil {
			t.Fatal(err)
		}
		<-w.received
	}
	w.set(plcAlice, document(t, alice, newer))
	w.now.Add(11 * time.Minute)
	w.block = make(chan struct{})
	var wg sync.WaitGroup
	for i := range 4 {
		wg.Go(func() { r.Key(t.Context(), fmt.Sprintf("did:web:slow%d.com", i)) })
		wg.Go(func() { r.Key(t.Context(), fmt.Sprintf("did:plc:slow%d2222222222222222222", i+2)) })
	}
	for range 8 {
		<-w.received
	}
	for range 2 * maxWaiters {
		for _, did := range []string{alice, web} {
			key, err := r.Key(t.Context(), did)
			if err != nil || !key.Equal(publicKey(t, older)) {
				t.Fatalf("%s: got %v, %v", did, key, err)
			}
		}
	}
	close(w.block)
	wg.Wait()
	r.wg.Wait()
	if key, err := r.Key(t.Context(), alice); err != nil || !key.Equal(publicKey(t, newer)) {
		t.Errorf("after the refresh: got %v, %v", key, err)
	}
}

func TestWaitersForOneDocumentAreLimited(t *testing.T) {
	t.Parallel()
	w, r := newFakeInternet(t)
	w.set(webDoc, document(t, web, newP256(t)))
	w.block = make(chan struct{})
	results := make(chan error)
	for range maxWaiters + 1 {
		go func() {
			_, err := r.Key(t.Context(), web)
			results <- err
		}()
	}
	wantCode(t, <-results, conversation.Overloaded) // the others wait
	close(w.block)
	for range maxWaiters {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
}

// The owner of a domain can create any number of hosts, so all of them share one limit.
func TestFetchesOfOneDomainAreLimited(t *testing.T) {
	t.Parallel()
	w, r := newFakeInternet(t)
	w.set(webDoc, document(t, web, newP256(t)))
	w.block = make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { r.Key(t.Context(), "did:web:slow.evil.co.uk") })
	<-w.received
	for _, did := range []string{"did:web:slow2.evil.co.uk", "did:web:slow3.EVIL.co.uk"} {
		_, err := r.Key(t.Context(), did)
		wantCode(t, err, conversation.Overloaded)
	}
	wg.Go(func() {
		if _, err := r.Key(t.Context(), web); err != nil {
			t.Error(err)
		}
	})
	<-w.received
	close(w.block)
	wg.Wait()
}

func TestCachedKeysOnly(t *testing.T) {
	t.Parallel()
	w, r := newFakeInternet(t)
	w.set(plcAlice, document(t, alice, newP256(t)))
	ctx := CachedKeysOnly(t.Context())
	_, err := r.Key(ctx, alice)
	wantCode(t, err, conversation.RateLimitExceeded)
	key, err := r.Key(t.Context(), alice)
	if err != nil {
		t.Fatal(err)
	}
	w.now.Add(time.Minute)
	for _, lookUp := range []func(context.Context, string) (atcrypto.PublicKey, error){r.Key, r.Refresh} {
		if got, err := lookUp(ctx, alice); err != nil || !got.Equal(key) {
			t.Errorf("got %v, %v for a cached key", got, err)
		}
	}
	if n := w.requestsFor(plcAlice); n != 1 {
		t.Errorf("fetched %d times, want once", n)
	}
}

func TestResolverClose(t *testing.T) {
	t.Parallel()
	w, r := newFakeInternet(t)
	w.block = make(chan struct{})
	defer close(w.block)
	done := make(chan error)
	go func() {
		_, err := r.Key(t.Context(), alice)
		done <- err
	}()
	<-w.received
	r.Close()
	if err := <-done; err == nil {
		t.Error("Key returned a key after Close")
	}
	r.Close()
	if _, err := r.Key(t.Context(), web); !errors.Is(err, errClosed) {
		t.Errorf("got %v after Close, want errClosed", err)
	}
}

// FuzzDocument checks that no document causes a panic or yields a key that it does not
// contain.
func FuzzDocument(f *testing.F) {
	raw, err := json.Marshal(document(f, web, newK256(f)))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(raw))
	f.Add(`{"id":"` + web + `","verificationMethod":[{"id":"#atproto","type":"EcdsaSecp256r1VerificationKey2019","controller":"` + web + `","publicKeyMultibase":"z"}]}`)
	f.Add(`{"id":"` + web + `","verificationMethod":[{"id":"#atproto","type":"Multikey","controller":"` + web + `","publicKeyMultibase":"zDn"}]}`)
	f.Fuzz(func(t *testing.T, doc string) {
		w := bodyTransport(doc)
		r := NewResolver(ResolverConfig{Transport: w, Logger: slog.New(slog.DiscardHandler)})
		defer r.Close()
		key, err := r.Key(t.Context(), web)
		if (key == nil) == (err == nil) {
			t.Fatalf("got %v and %v", key, err)
		}
		if err == nil && !strings.Contains(doc, "atproto") {
			t.Fatalf("got a key from %q", doc)
		}
	})
}

type bodyTransport string

func (b bodyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	rec := httptest.NewRecorder()
	rec.WriteString(string(b))
	return rec.Result(), nil
}
