package auth

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bluesky-social/indigo/atproto/atcrypto"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"catbird/conversation"
)

func TestVerifyHS256(t *testing.T) {
	t.Parallel()
	now := newClock()
	jwt := object{"alg": "HS256", "typ": "JWT"}
	for name, tt := range map[string]struct {
		token string
		want  conversation.Code
	}{
		"valid":                {hs256Token(validClaims(now, nil)), ""},
		"no iat":               {hs256Token(validClaims(now, object{"iat": nil})), ""},
		"clock a little ahead": {hs256Token(validClaims(now, object{"iat": now.Now().Unix() + 20, "nbf": now.Now().Unix() + 20})), ""},
		"no typ":               {signHS256(secret, object{"alg": "HS256"}, validClaims(now, nil)), ""},
		"audience in a list":   {hs256Token(validClaims(now, object{"aud": []string{"did:web:other", "did:web:us"}})), ""},
		"part of the service":  {hs256Token(validClaims(now, object{"aud": "did:web:us#catbird_mls"})), ""},

		"no token":            {"", conversation.AuthenticationRequired},
		"garbage":             {"garbage", conversation.InvalidToken},
		"two parts":           {"a.b", conversation.InvalidToken},
		"four parts":          {hs256Token(validClaims(now, nil)) + ".x", conversation.InvalidToken},
		"very long":           {hs256Token(validClaims(now, object{"x": strings.Repeat("x", MaxTokenSize)})), conversation.InvalidToken},
		"other secret":        {signHS256("another secret of more than thirty-two", jwt, validClaims(now, nil)), conversation.InvalidToken},
		"empty secret":        {signHS256("", jwt, validClaims(now, nil)), conversation.InvalidToken},
		"signature removed":   {strings.TrimRight(hs256Token(validClaims(now, nil)), "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"), conversation.InvalidToken},
		"alg none":            {encodePart(object{"alg": "none"}) + "." + encodePart(validClaims(now, nil)) + ".", conversation.InvalidToken},
		"alg None":            {encodePart(object{"alg": "None"}) + "." + encodePart(validClaims(now, nil)) + ".", conversation.InvalidToken},
		"no alg":              {signHS256(secret, object{"typ": "JWT"}, validClaims(now, nil)), conversation.InvalidToken},
		"HS384":               {signHS256(secret, object{"alg": "HS384"}, validClaims(now, nil)), conversation.InvalidToken},
		"RS256":               {signHS256(secret, object{"alg": "RS256"}, validClaims(now, nil)), conversation.InvalidToken},
		"ES256 by secret":     {signHS256(secret, object{"alg": "ES256"}, validClaims(now, nil)), conversation.InvalidToken},
		"alg is a number":     {signHS256(secret, object{"alg": 5}, validClaims(now, nil)), conversation.InvalidToken},
		"access token":        {signHS256(secret, object{"alg": "HS256", "typ": "at+jwt"}, validClaims(now, nil)), conversation.InvalidToken},
		"crit":                {signHS256(secret, object{"alg": "HS256", "crit": []string{"exp"}}, validClaims(now, nil)), conversation.InvalidToken},
		"no exp":              {hs256Token(validClaims(now, object{"exp": nil})), conversation.InvalidToken},
		"exp is text":         {hs256Token(validClaims(now, object{"exp": "soon"})), conversation.InvalidToken},
		"expired":             {hs256Token(validClaims(now, object{"exp": now.Now().Unix()})), conversation.ExpiredToken},
		"expired long ago":    {hs256Token(validClaims(now, object{"exp": 1})), conversation.ExpiredToken},
		"exp below zero":      {hs256Token(validClaims(now, object{"exp": -1})), conversation.ExpiredToken},
		"not yet":             {hs256Token(validClaims(now, object{"nbf": now.Now().Unix() + 60})), conversation.InvalidToken},
		"issued later":        {hs256Token(validClaims(now, object{"iat": now.Now().Unix() + 60})), conversation.InvalidToken},
		"no iss":              {hs256Token(validClaims(now, object{"iss": nil})), conversation.InvalidToken},
		"iss is not a DID":    {hs256Token(validClaims(now, object{"iss": "alice"})), conversation.InvalidToken},
		"iss with SQL":        {hs256Token(validClaims(now, object{"iss": "did:plc:a'; DROP TABLE members"})), conversation.InvalidToken},
		"iss in another case": {hs256Token(validClaims(now, object{"iss": nil, "ISS": alice})), conversation.InvalidToken},
		"iss in two cases":    {hs256Token(validClaims(now, object{"Iss": bob})), conversation.InvalidToken},
		"alg in another case": {signHS256(secret, object{"ALG": "HS256"}, validClaims(now, nil)), conversation.InvalidToken},
		"crit in two cases":   {signHS256(secret, object{"alg": "HS256", "Crit": []string{"x"}}, validClaims(now, nil)), conversation.InvalidToken},
		"jti twice":           {withMember(validClaims(now, nil), `"jti":"again"`), conversation.InvalidToken},
		"iss twice":           {withMember(validClaims(now, nil), `"iss":"`+bob+`"`), conversation.InvalidToken},
		"claims in a list":    {signHS256(secret, jwt, nil), conversation.InvalidToken},
		"exp is quoted":       {hs256Token(validClaims(now, object{"exp": "99999999999"})), conversation.InvalidToken},
		"exp in the year 1e9": {hs256Token(validClaims(now, object{"exp": 1e300})), conversation.InvalidToken},
		"nbf in the year 1e9": {hs256Token(validClaims(now, object{"nbf": 1e300})), conversation.InvalidToken},
		"iat far in the past": {hs256Token(validClaims(now, object{"iat": -1e300})), conversation.InvalidToken},
		"fractional exp":      {hs256Token(validClaims(now, object{"exp": float64(now.Now().Unix()) + 60.5})), ""},
		"iss with a newline":  {hs256Token(validClaims(now, object{"iss": alice + "\n"})), conversation.InvalidToken},
		"iss is a list":       {hs256Token(validClaims(now, object{"iss": []string{alice}})), conversation.InvalidToken},
		"other audience":      {hs256Token(validClaims(now, object{"aud": "did:web:other"})), conversation.InvalidToken},
		"longer audience":     {hs256Token(validClaims(now, object{"aud": "did:web:us.example"})), conversation.InvalidToken},
		"no audience":         {hs256Token(validClaims(now, object{"aud": nil})), conversation.InvalidToken},
		"numeric audience":    {hs256Token(validClaims(now, object{"aud": 5})), conversation.InvalidToken},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := Config{JWTSecret: []byte(secret), Clock: now.Now}
			if strings.Contains(name, "audience") || strings.Contains(name, "service") {
				c.ServiceDID = service
			}
			caller, err := newVerifier(t, c).Verify(t.Context(), tt.token, nsid, nil)
			wantCode(t, err, tt.want)
			if want := map[bool]string{true: alice}[tt.want == ""]; caller.DID != want {
				t.Errorf("caller %q, want %q", caller, want)
			}
		})
	}
}

func TestVerifyWithResolverRejectsHS256(t *testing.T) {
	t.Parallel()
	now := newClock()
	v := newVerifier(t, Config{Resolver: &fakeResolver{}, Clock: now.Now})
	for _, key := range []string{secret, ""} {
		_, err := v.Verify(t.Context(), signHS256(key, object{"alg": "HS256"}, validClaims(now, nil)), nsid, nil)
		wantCode(t, err, conversation.InvalidToken)
	}
}

func TestNewRejectsInsecureConfigurations(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]Config{
		"no resolver and no secret": {ServiceDID: service},
		"DIDs without an audience":  {Resolver: &fakeResolver{}},
		"a short secret":            {JWTSecret: []byte(secret)[:31]},
		"DIDs and a secret":         {Resolver: &fakeResolver{}, ServiceDID: service, JWTSecret: []byte(secret)},
		"no access tokens":          {JWTSecret: []byte(secret)},
	} {
		if name != "no access tokens" {
			c.AccessTokens = &fakeAccessTokenStore{}
		}
		if _, err := New(c); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// Personal data servers sign tokens for many services. Only those for this service that
// expire soon are accepted.
func TestVerifyTokensOfOtherServices(t *testing.T) {
	t.Parallel()
	now := newClock()
	key := newP256(t)
	in := func(d time.Duration) int64 { return now.Now().Add(d).Unix() }
	for name, tt := range map[string]struct {
		changed  object
		required conversation.Code // with EnforceLXM
		optional conversation.Code // without
	}{
		"for this method":                  {object{"lxm": nsid}, "", ""},
		"for this method, an hour":         {object{"lxm": nsid, "exp": in(time.Hour)}, "", ""},
		"for this method, by a fast clock": {object{"lxm": nsid, "exp": in(time.Hour + 20*time.Second)}, "", ""},
		"for this method, over an hour":    {object{"lxm": nsid, "exp": in(61 * time.Minute)}, conversation.InvalidToken, conversation.InvalidToken},
		"for this method, a day":           {object{"lxm": nsid, "exp": in(24 * time.Hour)}, conversation.InvalidToken, conversation.InvalidToken},
		"for any method":                   {nil, conversation.InvalidToken, ""},
		"for any method, two minutes":      {object{"exp": in(2 * time.Minute)}, conversation.InvalidToken, ""},
		"for any method, three minutes":    {object{"exp": in(3 * time.Minute)}, conversation.InvalidToken, conversation.InvalidToken},
		"for another method":               {object{"lxm": "app.bsky.feed.getFeedSkeleton"}, conversation.InvalidToken, conversation.InvalidToken},
		"for another service":              {object{"lxm": nsid, "aud": "did:web:feed.example"}, conversation.InvalidToken, conversation.InvalidToken},
		"for no service":                   {object{"lxm": nsid, "aud": nil}, conversation.InvalidToken, conversation.InvalidToken},
	} {
		for _, once := range []bool{false, true} {
			for enforce, want := range map[bool]conversation.Code{true: tt.required, false: tt.optional} {
				v := newVerifier(t, Config{
					Resolver:   &fakeResolver{keys: map[string]atcrypto.PublicKey{alice: publicKey(t, key)}},
					EnforceLXM: enforce, EnforceJTI: once, Clock: now.Now,
				})
				_, err := v.Verify(t.Context(), signWith(t, key, "ES256", validClaims(now, tt.changed)), nsid, nil)
				if conversation.CodeOf(err) != want {
					t.Errorf("%s (EnforceLXM %v, EnforceJTI %v): got %v, want %q", name, enforce, once, err, want)
				}
			}
		}
	}
}

func TestMaxLifetimeOfDevelopmentTokens(t *testing.T) {
	t.Parallel()
	now := newClock()
	for life, want := range map[time.Duration]conversation.Code{24 * time.Hour: "", 25 * time.Hour: conversation.InvalidToken} {
		for _, once := range []bool{false, true} {
			v := newVerifier(t, Config{JWTSecret: []byte(secret), EnforceJTI: once, Clock: now.Now})
			_, err := v.Verify(t.Context(), hs256Token(validClaims(now, object{"exp": now.Now().Add(life).Unix()})), nsid, nil)
			wantCode(t, err, want)
		}
	}
}

func TestVerifyWithSecretRejectsES256(t *testing.T) {
	t.Parallel()
	now := newClock()
	_, err := newVerifier(t, Config{JWTSecret: []byte(secret), Clock: now.Now}).
		Verify(t.Context(), signWith(t, newP256(t), "ES256", validClaims(now, nil)), nsid, nil)
	wantCode(t, err, conversation.InvalidToken)
}

func TestVerifyMethod(t *testing.T) {
	t.Parallel()
	now := newClock()
	for name, tt := range map[string]struct {
		lxm     any
		enforce bool
		want    conversation.Code
	}{
		"the method":              {nsid, true, ""},
		"another one":             {"blue.catbird.mls.commit", true, conversation.InvalidToken},
		"none":                    {nil, true, conversation.InvalidToken},
		"another one, not needed": {"blue.catbird.mls.commit", false, conversation.InvalidToken},
		"none, not needed":        {nil, false, ""},
	} {
		v := newVerifier(t, Config{JWTSecret: []byte(secret), EnforceLXM: tt.enforce, Clock: now.Now})
		for range 2 { // the second time from the cache
			_, err := v.Verify(t.Context(), hs256Token(validClaims(now, object{"lxm": tt.lxm})), nsid, nil)
			if conversation.CodeOf(err) != tt.want {
				t.Errorf("%s: got %v, want %q", name, err, tt.want)
			}
		}
	}
}

func TestVerifySignaturesOfDIDs(t *testing.T) {
	t.Parallel()
	now := newClock()
	p, k, other := newP256(t), newK256(t), newP256(t)
	resolver := func() *fakeResolver {
		return &fakeResolver{keys: map[string]atcrypto.PublicKey{alice: publicKey(t, p), bob: publicKey(t, k)}}
	}
	es256 := signWith(t, p, "ES256", validClaims(now, nil))
	for name, tt := range map[string]struct {
		token  string
		caller string
		want   conversation.Code
	}{
		"ES256":                {es256, alice, ""},
		"ES256, high S":        {withHighS(t, es256), alice, ""},
		"ES256K":               {signWith(t, k, "ES256K", validClaims(now, object{"iss": bob})), bob, ""},
		"a device":             {signWith(t, p, "ES256", validClaims(now, object{"iss": alice + "#phone"})), alice + "#phone", ""},
		"a key of another DID": {signWith(t, k, "ES256K", validClaims(now, nil)), "", conversation.InvalidToken},
		"an unknown key":       {signWith(t, other, "ES256", validClaims(now, nil)), "", conversation.InvalidToken},
		"curve and alg differ": {signWith(t, p, "ES256K", validClaims(now, nil)), "", conversation.InvalidToken},
		"alg and curve differ": {signWith(t, k, "ES256", validClaims(now, object{"iss": bob})), "", conversation.InvalidToken},
		"HS256 by public key":  {signHS256(string(publicKey(t, p).Bytes()), object{"alg": "HS256"}, validClaims(now, nil)), "", conversation.InvalidToken},
		"zero signature":       {es256[:strings.LastIndexByte(es256, '.')+1] + base64.RawURLEncoding.EncodeToString(make([]byte, 64)), "", conversation.InvalidToken},
		"no signature":         {es256[:strings.LastIndexByte(es256, '.')+1], "", conversation.InvalidToken},
		"DER signature":        {es256[:strings.LastIndexByte(es256, '.')+1] + base64.RawURLEncoding.EncodeToString(make([]byte, 70)), "", conversation.InvalidToken},
		"an unknown DID":       {signWith(t, p, "ES256", validClaims(now, object{"iss": "did:web:nobody.example"})), "", conversation.InvalidToken},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			caller, err := newVerifier(t, Config{Resolver: resolver(), Clock: now.Now}).Verify(t.Context(), tt.token, nsid, nil)
			wantCode(t, err, tt.want)
			if caller.DID != tt.caller {
				t.Errorf("caller %q, want %q", caller, tt.caller)
			}
		})
	}
}

func TestVerifyAfterAKeyChange(t *testing.T) {
	t.Parallel()
	now := newClock()
	older, newer := newP256(t), newK256(t)
	r := &fakeResolver{
		keys:      map[string]atcrypto.PublicKey{alice: publicKey(t, older)},
		refreshed: map[string]atcrypto.PublicKey{alice: publicKey(t, newer)},
	}
	v := newVerifier(t, Config{Resolver: r, Clock: now.Now})
	_, err := v.Verify(t.Context(), signWith(t, older, "ES256", validClaims(now, nil)), nsid, nil)
	wantCode(t, err, "")
	_, err = v.Verify(t.Context(), signWith(t, newer, "ES256K", validClaims(now, nil)), nsid, nil)
	wantCode(t, err, "")
	if r.refreshes != 1 {
		t.Errorf("%d refreshes, want 1", r.refreshes)
	}
	// New tokens signed with the old key are rejected from now on.
	_, err = v.Verify(t.Context(), signWith(t, older, "ES256", validClaims(now, object{"jti": "two"})), nsid, nil)
	wantCode(t, err, conversation.InvalidToken)
}

func TestVerifyWithoutTheIssuersKey(t *testing.T) {
	t.Parallel()
	now := newClock()
	token := signWith(t, newP256(t), "ES256", validClaims(now, nil))
	for name, tt := range map[string]struct {
		err  error
		want conversation.Code
	}{
		"temporary":        {errors.New("no route to host"), conversation.Unavailable},
		"permanent":        {ErrNoKey, conversation.InvalidToken},
		"too many at once": {conversation.NewError(conversation.Overloaded, "x"), conversation.Overloaded},
	} {
		_, err := newVerifier(t, Config{Resolver: &fakeResolver{err: tt.err}, Clock: now.Now}).Verify(t.Context(), token, nsid, nil)
		if conversation.CodeOf(err) != tt.want {
			t.Errorf("%s: got %v, want %s", name, err, tt.want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := newVerifier(t, Config{Resolver: &fakeResolver{err: ctx.Err()}, Clock: now.Now}).Verify(ctx, token, nsid, nil)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v for a disconnected caller, want context.Canceled", err)
	}
}

func TestVerifyOnce(t *testing.T) {
	t.Parallel()
	now := newClock()
	v := newVerifier(t, Config{JWTSecret: []byte(secret), EnforceJTI: true, Clock: now.Now})
	verify := func(token string, want conversation.Code) {
		t.Helper()
		_, err := v.Verify(t.Context(), token, nsid, nil)
		wantCode(t, err, want)
	}
	token := hs256Token(validClaims(now, nil))
	forged := signHS256("another secret of more than thirty-two", object{"alg": "HS256"}, validClaims(now, nil))
	verify(forged, conversation.InvalidToken)
	verify(token, "") // the forged token did not use up its id
	verify(token, conversation.ReplayDetected)
	verify(hs256Token(validClaims(now, object{"iat": nil})), conversation.ReplayDetected)
	verify(hs256Token(validClaims(now, object{"iss": bob})), "") // each issuer has its own ids
	verify(hs256Token(validClaims(now, object{"jti": nil})), conversation.InvalidToken)
	verify(hs256Token(validClaims(now, object{"jti": ""})), conversation.InvalidToken)
	verify(hs256Token(validClaims(now, object{"jti": 7})), conversation.InvalidToken)

	long := hs256Token(validClaims(now, object{"jti": "long", "exp": now.Now().Add(time.Hour).Unix()}))
	verify(long, "")
	now.Add(59 * time.Minute) // longer than JTITTL, but the token is still valid
	verify(long, conversation.ReplayDetected)
}

func TestVerifyCachesTokens(t *testing.T) {
	t.Parallel()
	now := newClock()
	key := newP256(t)
	r := &fakeResolver{keys: map[string]atcrypto.PublicKey{alice: publicKey(t, key)}}
	v := newVerifier(t, Config{Resolver: r, EnforceLXM: true, Clock: now.Now, Registerer: prometheus.NewRegistry()})
	token := signWith(t, key, "ES256", validClaims(now, object{"lxm": nsid, "exp": now.Now().Add(time.Hour).Unix()}))
	verify := func(token, method string, want conversation.Code, lookups int) {
		t.Helper()
		_, err := v.Verify(t.Context(), token, method, nil)
		wantCode(t, err, want)
		if r.lookups != lookups {
			t.Errorf("%d key lookups, want %d", r.lookups, lookups)
		}
	}
	verify(token, nsid, "", 1)
	verify(token, nsid, "", 1)
	verify(token, "blue.catbird.mls.commit", conversation.InvalidToken, 1)
	verify(token[:len(token)-4]+"AAAA", nsid, conversation.InvalidToken, 2)
	now.Add(cacheTTL)
	verify(token, nsid, "", 3) // the key may have changed in the meantime
	now.Add(time.Hour)
	verify(token, nsid, conversation.ExpiredToken, 3)
	if n := testutil.ToFloat64(v.metrics.cacheHits); n != 2 {
		t.Errorf("%v cache hits counted, want 2", n)
	}
	if n := testutil.ToFloat64(v.metrics.errors[conversation.InvalidToken]); n != 2 {
		t.Errorf("%v invalid tokens counted, want 2", n)
	}
}

// Tokens of callers that are not admitted are not recorded as used, so callers over their rate
// limit cannot fill the record.
func TestVerifyRecordsOnlyAdmittedTokens(t *testing.T) {
	now := newClock()
	v := newVerifier(t, Config{JWTSecret: []byte(secret), Clock: now.Now, EnforceJTI: true})
	v.replays = newReplayCache(nil, shards, now.Now, nil) // one token in each shard
	rejection := conversation.NewError(conversation.RateLimitExceeded, "too many requests")
	reject := func(Caller) error { return rejection }
	token := func(id int) string { return hs256Token(validClaims(now, object{"jti": fmt.Sprint(id)})) }
	for i := range 100 * shards {
		if _, err := v.Verify(t.Context(), token(i), nsid, reject); !errors.Is(err, rejection) {
			t.Fatalf("token %d: %v, want the rejection", i, err)
		}
	}
	if _, err := v.Verify(t.Context(), token(0), nsid, nil); err != nil {
		t.Errorf("a token that was not admitted before: %v", err)
	}
}

func BenchmarkVerifyCached(b *testing.B) {
	v := newVerifier(b, Config{JWTSecret: []byte(secret), Clock: newClock().Now})
	token := hs256Token(validClaims(newClock(), nil))
	for b.Loop() {
		if _, err := v.Verify(b.Context(), token, nsid, nil); err != nil {
			b.Fatal(err)
		}
	}
}

// FuzzVerify checks that no token causes a panic, and that only tokens signed with the secret
// are accepted.
func FuzzVerify(f *testing.F) {
	now := newClock()
	f.Add(hs256Token(validClaims(now, nil)))
	f.Add(encodePart(object{"alg": "none"}) + "." + encodePart(validClaims(now, nil)) + ".")
	f.Add(signHS256(secret, object{"alg": "ES256K"}, validClaims(now, nil)))
	f.Add("..")
	v := newVerifier(f, Config{JWTSecret: []byte(secret), Clock: now.Now, EnforceJTI: true})
	f.Fuzz(func(t *testing.T, token string) {
		caller, err := v.Verify(t.Context(), token, nsid, nil)
		switch code := conversation.CodeOf(err); {
		case err == nil:
			i := strings.LastIndexByte(token, '.')
			head, _, _ := strings.Cut(token, ".")
			if raw, _ := base64.RawURLEncoding.DecodeString(head); !strings.Contains(string(raw), "HS256") ||
				token[i:] != hs256Signature(token[:i]) {
				t.Fatalf("accepted %q as %q", token, caller)
			}
		case code == "" || caller.DID != "":
			t.Fatalf("got caller %q and error %v", caller, err)
		}
	})
}

func TestSecretThatEndsInANewline(t *testing.T) {
	t.Parallel()
	now := newClock()
	v := newVerifier(t, Config{JWTSecret: []byte(secret + "\n"), Clock: now.Now})
	for key, want := range map[string]conversation.Code{secret + "\n": "", secret: "", secret + "x": conversation.InvalidToken} {
		_, err := v.Verify(t.Context(), signHS256(key, object{"alg": "HS256"}, validClaims(now, nil)), nsid, nil)
		wantCode(t, err, want)
	}
}
