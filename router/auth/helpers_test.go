package auth

import (
	"context"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"log/slog"
	"math/big"
	"sync"
	"testing"
	"time"

	"github.com/bluesky-social/indigo/atproto/atcrypto"
	"go.uber.org/goleak"

	"catbird/conversation"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	alice   = "did:plc:alice2222222222222222222"
	bob     = "did:plc:bob222222222222222222222"
	nsid    = "blue.catbird.mls.getEpoch"
	service = "did:web:us"
	secret  = "a secret of at least thirty-two bytes"
)

// fakeClock advances only when Add is called.
type fakeClock struct {
	mu  sync.Mutex
	now time.Time
}

func newClock() *fakeClock { return &fakeClock{now: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)} }

func (c *fakeClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *fakeClock) Add(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

type object map[string]any

// validClaims returns valid claims with some of them changed, or removed if nil.
func validClaims(c *fakeClock, changed object) object {
	out := object{"iss": alice, "aud": service, "exp": c.Now().Add(time.Minute).Unix(), "iat": c.Now().Unix(), "jti": "one"}
	for k, v := range changed {
		if v == nil {
			delete(out, k)
		} else {
			out[k] = v
		}
	}
	return out
}

// encodePart returns a part of a JWT.
func encodePart(v any) string {
	raw, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return base64.RawURLEncoding.EncodeToString(raw)
}

func signHS256(key string, header, claims object) string {
	signed := encodePart(header) + "." + encodePart(claims)
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(signed))
	return signed + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

func hs256Token(claims object) string {
	return signHS256(secret, object{"alg": "HS256", "typ": "JWT"}, claims)
}

func signWith(t testing.TB, key atcrypto.PrivateKey, alg string, claims object) string {
	t.Helper()
	signed := encodePart(object{"alg": alg, "typ": "JWT"}) + "." + encodePart(claims)
	sig, err := key.HashAndSign([]byte(signed))
	if err != nil {
		t.Fatal(err)
	}
	return signed + "." + base64.RawURLEncoding.EncodeToString(sig)
}

// withHighS returns an ES256 token with the other valid form of its signature.
func withHighS(t testing.TB, token string) string {
	t.Helper()
	i := len(token) - base64.RawURLEncoding.EncodedLen(64)
	sig, err := base64.RawURLEncoding.DecodeString(token[i:])
	if err != nil {
		t.Fatal(err)
	}
	s := new(big.Int).SetBytes(sig[32:])
	s.Sub(elliptic.P256().Params().N, s).FillBytes(sig[32:])
	return token[:i] + base64.RawURLEncoding.EncodeToString(sig)
}

func newP256(t testing.TB) *atcrypto.PrivateKeyP256 {
	t.Helper()
	k, err := atcrypto.GeneratePrivateKeyP256()
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func newK256(t testing.TB) *atcrypto.PrivateKeyK256 {
	t.Helper()
	k, err := atcrypto.GeneratePrivateKeyK256()
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func publicKey(t testing.TB, k atcrypto.PrivateKey) atcrypto.PublicKey {
	t.Helper()
	p, err := k.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// fakeResolver returns keys, and after Refresh also those in refreshed.
type fakeResolver struct {
	mu              sync.Mutex
	keys, refreshed map[string]atcrypto.PublicKey
	err             error
	lookups         int
	refreshes       int
}

func (r *fakeResolver) Key(_ context.Context, did string) (atcrypto.PublicKey, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lookups++
	return r.find(did)
}

func (r *fakeResolver) Refresh(_ context.Context, did string) (atcrypto.PublicKey, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refreshes++
	for did, k := range r.refreshed {
		r.keys[did] = k
	}
	return r.find(did)
}

func (r *fakeResolver) find(did string) (atcrypto.PublicKey, error) {
	if r.err != nil {
		return nil, r.err
	}
	if k, ok := r.keys[did]; ok {
		return k, nil
	}
	return nil, ErrNoKey
}

func newVerifier(t testing.TB, c Config) *Verifier {
	t.Helper()
	if c.Resolver != nil {
		c.ServiceDID = service
	}
	if c.AccessTokens == nil {
		c.AccessTokens = &fakeAccessTokenStore{clock: c.Clock}
	}
	c.Logger = slog.New(slog.DiscardHandler)
	v, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// wantCode reports an error unless err has that code. "" means no error.
func wantCode(t testing.TB, err error, want conversation.Code) {
	t.Helper()
	if (err == nil) != (want == "") || conversation.CodeOf(err) != want {
		t.Errorf("got error %v, want %q", err, want)
	}
}

// hs256Signature returns the last part of a token: a dot and the signature of signed.
func hs256Signature(signed string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(signed))
	return "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// withMember returns a signed token whose claims have member, raw JSON, added at the end.
func withMember(claims object, member string) string {
	raw, err := json.Marshal(claims)
	if err != nil {
		panic(err) // impossible: plain values
	}
	raw = append(raw[:len(raw)-1], ","+member+"}"...)
	signed := encodePart(object{"alg": "HS256"}) + "." + base64.RawURLEncoding.EncodeToString(raw)
	return signed + hs256Signature(signed)
}
