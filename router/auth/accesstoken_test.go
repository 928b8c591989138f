package auth

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// fakeAccessTokenStore is an in-memory AccessTokenStore.
type fakeAccessTokenStore struct {
	persistence.Revocations // nil

	clock        func() time.Time
	revokedUntil atomic.Int64 // of all accounts

	mu      sync.Mutex
	records map[string]tokenRecord // by hash
	lookups int
	err     error                     // returned by every method
	wait    func(ctx context.Context) // called by lookups
}

type tokenRecord struct {
	did     string
	expires time.Time
}

func (r *fakeAccessTokenStore) AddAccessToken(_ context.Context, hash []byte, did, _ string, _ persistence.TokenOrigin, lifetime time.Duration, _ int) (time.Time, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.records == nil {
		r.records = map[string]tokenRecord{}
	}
	expires := r.clock().Add(lifetime)
	r.records[string(hash)] = tokenRecord{did, expires}
	return expires, r.err
}

func (r *fakeAccessTokenStore) FindAccessTokens(ctx context.Context, hashes [][]byte) (tokens []persistence.ValidToken, err error) {
	r.mu.Lock()
	r.lookups++
	for _, hash := range hashes {
		if found := r.records[string(hash)]; r.clock().Before(found.expires) {
			tokens = append(tokens, persistence.ValidToken{Hash: hash, DID: found.did, Valid: found.expires.Sub(r.clock())})
		}
	}
	err = r.err
	r.mu.Unlock()
	if r.wait != nil {
		r.wait(ctx)
	}
	return tokens, err
}

func (r *fakeAccessTokenStore) DeleteAccessTokens(_ context.Context, account string, hash []byte) (deleted []persistence.AccessToken, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for h, record := range r.records {
		if conversation.Account(record.did) == account && (hash == nil || h == string(hash)) {
			delete(r.records, h)
			deleted = append(deleted, persistence.AccessToken{Hash: []byte(h), DID: record.did})
		}
	}
	return deleted, r.err
}

func (r *fakeAccessTokenStore) DeviceKey(context.Context, string, string) (persistence.DeviceKey, error) {
	return persistence.DeviceKey{}, r.err
}

func (r *fakeAccessTokenStore) RevokedUntil(context.Context, string) (int64, error) {
	return r.revokedUntil.Load(), nil
}

// newTokenNodes returns the verifiers of two nodes with one store.
func newTokenNodes(t testing.TB) (a, b *Verifier, store *fakeAccessTokenStore, now *fakeClock) {
	t.Helper()
	now = newClock()
	store = &fakeAccessTokenStore{clock: now.Now}
	c := Config{JWTSecret: []byte(secret), EnforceLXM: true, EnforceJTI: true, AccessTokens: store, Clock: now.Now}
	return newVerifier(t, c), newVerifier(t, c), store, now
}

func createToken(t testing.TB, v *Verifier, caller string) string {
	t.Helper()
	token, _, err := v.CreateAccessToken(t.Context(), caller, "", persistence.TokenOrigin{})
	if err != nil || !IsAccessToken(token) {
		t.Fatalf("token %q, error %v", token, err)
	}
	return token
}

func wantCaller(t testing.TB, v *Verifier, token, want string) {
	t.Helper()
	caller, err := v.Verify(t.Context(), token, nsid, nil)
	if want == "" {
		wantCode(t, err, conversation.ExpiredToken)
	}
	if caller.DID != want {
		t.Errorf("caller %q, error %v; want %q", caller, err, want)
	}
}

func TestAccessTokensAreValidAtAllNodesForAnHour(t *testing.T) {
	t.Parallel()
	a, b, store, now := newTokenNodes(t)
	token, expires, err := a.CreateAccessToken(t.Context(), alice+"#phone", "", persistence.TokenOrigin{})
	if err != nil || !expires.Equal(now.Now().Add(time.Hour)) {
		t.Fatalf("expires at %v, error %v", expires, err)
	}
	for range 59 {
		for range 3 {
			wantCaller(t, a, token, alice+"#phone")
			wantCaller(t, b, token, alice+"#phone")
		}
		now.Add(time.Minute)
	}
	if store.lookups != 2*59 {
		t.Errorf("%d lookups, want one per node and minute", store.lookups)
	}
	now.Add(30 * time.Second)
	wantCaller(t, a, token, alice+"#phone")
	now.Add(30 * time.Second)
	wantCaller(t, a, token, "")
	wantCaller(t, b, token, "")
	for hash := range store.records {
		if strings.Contains(token, hash) {
			t.Error("the store contains the token")
		}
	}
}

func TestDeletedAccessTokensEndWithinAMinute(t *testing.T) {
	t.Parallel()
	a, b, _, now := newTokenNodes(t)
	first, second, others := createToken(t, a, alice), createToken(t, a, alice+"#phone"), createToken(t, a, bob)
	for _, v := range []*Verifier{a, b} {
		wantCaller(t, v, first, alice)
		wantCaller(t, v, second, alice+"#phone")
	}
	if err := a.DeleteAccessTokens(t.Context(), alice, first); err != nil {
		t.Fatal(err)
	}
	wantCaller(t, a, first, "") // this node need not wait
	now.Add(time.Minute)
	wantCaller(t, b, first, "")
	wantCaller(t, b, second, alice+"#phone")
	if err := a.DeleteAccessTokens(t.Context(), alice, "a service token"); err != nil { // ends all sessions
		t.Fatal(err)
	}
	now.Add(time.Minute)
	wantCaller(t, a, second, "")
	wantCaller(t, b, second, "")
	wantCaller(t, b, others, bob)
}

func TestAccessTokensAreRenewedTogether(t *testing.T) {
	t.Parallel()
	a, b, store, now := newTokenNodes(t)
	tokens := make([]string, 2*tokensPerLookup)
	for i := range tokens {
		tokens[i] = createToken(t, a, alice)
		wantCaller(t, b, tokens[i], alice)
	}
	revoke := func(v *Verifier, token string) {
		if err := v.DeleteAccessTokens(t.Context(), alice, token); err != nil {
			t.Fatal(err)
		}
	}
	revoke(a, tokens[1])
	now.Add(time.Minute)
	store.lookups = 0
	store.wait = func(context.Context) { revoke(b, tokens[2]) } // after the statement has read it
	for i, token := range tokens {
		if i != 1 && i != 2 {
			wantCaller(t, b, token, alice)
		}
	}
	if store.lookups != 2 {
		t.Errorf("%d statements for %d tokens, want 2", store.lookups, len(tokens))
	}
	wantCaller(t, b, tokens[1], "")
	wantCaller(t, b, tokens[2], "")
}

// Bogus tokens cannot use up the database connections. Tokens in the cache do not wait, and an
// address that sends too many bogus tokens causes no lookups.
func TestLookupsOfAccessTokensAreLimited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v, _, store, _ := newTokenNodes(t)
		known, unknown := createToken(t, v, alice), strings.Repeat("x", accessTokenLength)
		wantCaller(t, v, known, alice)
		var mu sync.Mutex
		waiting := 0
		store.wait = func(ctx context.Context) {
			mu.Lock()
			waiting++
			mu.Unlock()
			<-ctx.Done()
		}
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		for range 2 * maxAccessTokenLookups {
			wg.Go(func() { _, _ = v.Verify(ctx, unknown, nsid, nil) })
			synctest.Wait()
		}
		if waiting != maxAccessTokenLookups {
			t.Errorf("%d concurrent lookups, want %d", waiting, maxAccessTokenLookups)
		}
		wantCaller(t, v, known, alice)
		_, err := v.Verify(CachedKeysOnly(t.Context()), unknown, nsid, nil)
		wantCode(t, err, conversation.RateLimitExceeded)
		cancel()
		wg.Wait()
	})
}

func TestAccessTokensWithoutTheirStore(t *testing.T) {
	t.Parallel()
	v, _, store, _ := newTokenNodes(t)
	token := createToken(t, v, alice)
	store.err = errors.New("no route to host")
	if _, err := v.Verify(t.Context(), token, nsid, nil); !errors.Is(err, store.err) {
		t.Errorf("got error %v, want the store's error", err)
	}
	if _, _, err := v.CreateAccessToken(t.Context(), alice, "", persistence.TokenOrigin{}); !errors.Is(err, store.err) {
		t.Errorf("got error %v, want the store's error", err)
	}
	if err := v.DeleteAccessTokens(t.Context(), alice, token); !errors.Is(err, store.err) {
		t.Errorf("got error %v, want the store's error", err)
	}
}

func BenchmarkVerifyAccessToken(b *testing.B) {
	v, _, _, _ := newTokenNodes(b)
	token := createToken(b, v, alice)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := v.Verify(b.Context(), token, nsid, nil); err != nil {
			b.Fatal(err)
		}
	}
}

func TestRevokedServiceTokensEndWithinAMinute(t *testing.T) {
	t.Parallel()
	a, b, store, now := newTokenNodes(t)
	issued := now.Now()
	kept := func(id string) string {
		return hs256Token(validClaims(now, object{"lxm": nsid, "jti": id, "iat": issued.Unix()}))
	}
	wantCaller(t, a, kept("1"), alice)
	wantCaller(t, b, kept("1"), alice)
	store.revokedUntil.Store(issued.Unix())
	wantCaller(t, a, kept("2"), alice) // the store is not read
	a.ForgetRevocation(alice + "#phone")
	wantCaller(t, a, kept("3"), "")
	now.Add(time.Minute)
	wantCaller(t, b, kept("2"), "")
}
