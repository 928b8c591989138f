package auth

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/bluesky-social/indigo/atproto/atcrypto"
	"github.com/prometheus/client_golang/prometheus"

	"catbird/conversation"
)

const (
	// MaxTokenSize is the maximum size of a token in bytes.
	MaxTokenSize = 8 << 10
	// minSecretSize is the minimum size of the HS256 secret in bytes (RFC 7518, section 3.2).
	minSecretSize = 32
	// clockSkew is how far the clocks of issuers may be ahead of this node's clock.
	clockSkew = 30 * time.Second

	// Maximum time until a token expires. Personal data servers (PDS) sign tokens that are
	// valid for up to an hour, or up to a minute without lxm.
	maxLifetime              = time.Hour
	maxLifetimeWithoutMethod = 2 * time.Minute
	maxDevelopmentLifetime   = 24 * time.Hour

	defaultJTITTL    = 2 * time.Minute
	defaultCacheSize = 1 << 16
	// cacheTTL is how long a cached token is accepted without verifying its signature again. It
	// does not exceed the time for which the resolver may use a replaced key.
	cacheTTL = 10 * time.Minute
)

// Resolver finds the signing keys of DIDs. Its methods block until they have a result or ctx
// is done, and are safe for concurrent use. They return [ErrNoKey] if the DID has no key; all
// other errors are temporary.
type Resolver interface {
	// Key returns the key of did, which may come from a cache.
	Key(ctx context.Context, did string) (atcrypto.PublicKey, error)
	// Refresh fetches the document of did again, unless that happened recently, and
	// returns the key.
	Refresh(ctx context.Context, did string) (atcrypto.PublicKey, error)
}

// Config configures a [Verifier]. AccessTokens and either Resolver or JWTSecret are required.
type Config struct {
	// Resolver finds the keys of ES256 and ES256K tokens.
	Resolver Resolver
	// JWTSecret verifies HS256 tokens, for development and tests. It must have at least 32
	// bytes.
	JWTSecret []byte
	// ServiceDID is the audience (aud) that tokens must have. The DID without a #fragment and
	// with #catbird_mls are accepted too. It is required with a Resolver, because callers sign
	// tokens for other services, too.
	// With a JWTSecret, "" means that the audience is not checked.
	ServiceDID string
	// EnforceLXM rejects tokens that do not name a method (lxm). Tokens that name a different
	// method are always rejected.
	EnforceLXM bool
	// EnforceJTI requires that tokens have an id (jti), and rejects tokens that were used
	// before. Used tokens are recorded for JTITTL (0 means 2 minutes) or until the token
	// expires, whichever is longer.
	EnforceJTI bool
	JTITTL     time.Duration
	// UsedTokens is the record that the nodes of a cluster share; nil on a single node.
	UsedTokens UsedTokenStore
	// AccessTokens stores access tokens. It is required.
	AccessTokens AccessTokenStore
	// SessionCreated, if not nil, is called for each new access token.
	SessionCreated func(ctx context.Context, caller string)
	// CacheSize is the number of access tokens in the cache, and without EnforceJTI also of
	// service tokens; 0 means 65,536.
	CacheSize int

	Clock      func() time.Time      // nil: time.Now
	Registerer prometheus.Registerer // nil: metrics are not exported
	Logger     *slog.Logger          // nil: slog.Default()
}

// Verifier verifies tokens. It is safe for concurrent use.
type Verifier struct {
	config       Config
	cache        *tokenCache[claims] // of service tokens; nil with EnforceJTI
	replays      *replayCache
	accessTokens *accessCache
	tokenLookups sharedLookups
	revocations  *tokenCache[int64] // the last revoked second, by the hash of the account
	lookups      chan struct{}      // one element for each lookup in the store
	metrics      *verifierMetrics
	log          *slog.Logger
}

// New returns a Verifier. It fails if c is incomplete or insecure.
func New(c Config) (*Verifier, error) {
	switch {
	case (c.Resolver == nil) == (len(c.JWTSecret) == 0):
		return nil, errors.New("either a DID resolver or a JWT secret is required")
	case c.AccessTokens == nil:
		return nil, errors.New("a store of access tokens is required")
	case c.Resolver != nil && c.ServiceDID == "":
		return nil, errors.New("a DID resolver requires the DID of this service")
	case c.Resolver == nil && len(c.JWTSecret) < minSecretSize:
		return nil, fmt.Errorf("the JWT secret must have at least %d bytes", minSecretSize)
	}
	if c.JTITTL <= 0 {
		c.JTITTL = defaultJTITTL
	}
	if c.CacheSize <= 0 {
		c.CacheSize = defaultCacheSize
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	v := &Verifier{
		config: c, metrics: newVerifierMetrics(c.Registerer), log: c.Logger.With("component", "auth"),
		replays:      newReplayCache(c.UsedTokens, defaultReplayCacheSize, c.Clock, c.Registerer),
		accessTokens: newAccessCache(c.CacheSize), lookups: make(chan struct{}, maxAccessTokenLookups),
		revocations: newTokenCache[int64](c.CacheSize),
	}
	v.tokenLookups.slots = v.lookups
	v.tokenLookups.find = func(ctx context.Context, hashes []tokenHash) (map[tokenHash]Caller, error) {
		return v.accessTokens.lookUp(ctx, c.AccessTokens, hashes, c.Clock())
	}
	if !c.EnforceJTI {
		v.cache = newTokenCache[claims](c.CacheSize)
	}
	return v, nil
}

// Verify returns the caller that token authenticates, a DID that may have a #fragment for a
// device. token is an access token, or a service token that permits a call of the method nsid.
//
// If admit is not nil, Verify calls it with the caller before it records a service token as
// used, and returns its error. So a caller whom admit rejects cannot fill the record of used
// tokens.
//
// Errors are of type *[conversation.Error], with code AuthenticationRequired, InvalidToken,
// ExpiredToken, ReplayDetected, UnknownDeviceKey or DeviceRemoved, or with Unavailable or Overloaded if the token cannot be
// verified at the moment. Verify may wait for a DID document or the store of access tokens,
// whose errors it returns. If ctx is done, it returns ctx's error.
func (v *Verifier) Verify(ctx context.Context, token, nsid string, admit func(Caller) error) (Caller, error) {
	if IsAccessToken(token) {
		caller, err := v.verifyAccessToken(ctx, token)
		v.metrics.count(err)
		return caller, err
	}
	c, err := v.verify(ctx, token, nsid)
	if err == nil && admit != nil {
		err = admit(c.caller())
	}
	if err == nil {
		err = v.checkCachedRevocation(ctx, c)
	}
	if err == nil && (v.config.EnforceJTI || c.device != "") {
		err = v.useOnce(ctx, c, v.config.Clock())
	}
	v.metrics.count(err)
	if err != nil {
		return Caller{}, err
	}
	return c.caller(), nil
}

// Caller is whom a token authenticates.
type Caller struct {
	DID string
	// Device is the device whose key has signed the token or started its session, or "".
	Device string
}

func (c *claims) caller() Caller { return Caller{c.Issuer, c.device} }

// verify returns the claims of a valid token.
func (v *Verifier) verify(ctx context.Context, token, nsid string) (*claims, error) {
	if token == "" {
		return nil, conversation.NewError(conversation.AuthenticationRequired, "the request needs a bearer token")
	}
	now := v.config.Clock()
	var sum [sha256.Size]byte
	if v.cache != nil {
		sum = sha256.Sum256([]byte(token))
		if c := v.cache.get(sum, now); c != nil {
			v.metrics.cacheHits.Inc()
			return c, v.checkClaims(c, nsid, now)
		}
	}
	t, err := parseToken(token)
	if err != nil {
		return nil, err
	}
	if err := v.checkClaims(&t.claims, nsid, now); err != nil {
		return nil, err
	}
	if t.alg == algDevice { // never cached, so that the key's deletion counts at once
		return &t.claims, v.checkDeviceToken(ctx, t)
	}
	if err := v.checkSignature(ctx, t); err != nil {
		return nil, err
	}
	if v.cache != nil {
		v.cache.add(sum, &t.claims, now.Add(cacheTTL))
	}
	return &t.claims, nil
}

// checkClaims checks whether claims are valid now and for the method nsid.
func (v *Verifier) checkClaims(c *claims, nsid string, now time.Time) error {
	switch {
	case !now.Before(c.expires):
		return conversation.NewError(conversation.ExpiredToken, "the token has expired")
	case c.notBefore.After(now.Add(clockSkew)):
		return invalid("the token is not valid yet")
	case c.issued.After(now.Add(clockSkew)):
		return invalid("the token was issued in the future")
	case v.config.ServiceDID != "" && !c.hasAudience(v.config.ServiceDID):
		return invalid("the token is for another service")
	case c.LXM == "" && v.config.EnforceLXM:
		return invalid("the token has no lxm claim")
	case c.LXM != "" && c.LXM != nsid:
		return invalid("the token is for another method")
	case v.config.EnforceJTI && c.ID == "":
		return invalid("the token has no jti claim")
	case c.expires.After(now.Add(v.maxLifetime(c) + clockSkew)):
		return invalid("the token expires too far in the future")
	}
	return nil
}

// maxLifetime returns the maximum time until a token with these claims expires.
func (v *Verifier) maxLifetime(c *claims) time.Duration {
	switch {
	case c.device != "":
		return maxDeviceLifetime
	case v.config.Resolver == nil:
		return maxDevelopmentLifetime
	case c.LXM == "":
		return maxLifetimeWithoutMethod
	default:
		return maxLifetime
	}
}

func (v *Verifier) checkSignature(ctx context.Context, t *token) error {
	if (t.alg == algHS256) != (v.config.Resolver == nil) {
		return invalid("the token's signature algorithm is not accepted")
	}
	if t.alg == algHS256 {
		// A secret store may have added a newline, which one signer keeps and another removes.
		trimmed := bytes.TrimSpace(v.config.JWTSecret)
		if !t.signedWithSecret(v.config.JWTSecret) && (len(trimmed) < minSecretSize || !t.signedWithSecret(trimmed)) {
			return errSignature
		}
		return nil
	}
	did, _, _ := strings.Cut(t.claims.Issuer, "#")
	key, err := v.config.Resolver.Key(ctx, did)
	if err != nil {
		return v.keyError(ctx, did, err)
	}
	if t.signedWithKey(key) {
		return nil
	}
	// The issuer may have replaced its key since the document was fetched.
	newer, err := v.config.Resolver.Refresh(ctx, did)
	if err != nil {
		return v.keyError(ctx, did, err)
	}
	if newer.Equal(key) || !t.signedWithKey(newer) {
		return errSignature
	}
	return nil
}

// keyError converts a resolver error into one for the client.
func (v *Verifier) keyError(ctx context.Context, did string, err error) error {
	v.log.DebugContext(ctx, "cannot get the key of a token's issuer", "did", did, "error", err)
	var apiError *conversation.Error
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("get the key of the token's issuer: %w", ctx.Err())
	case errors.As(err, &apiError):
		return apiError
	case errors.Is(err, ErrNoKey):
		return invalid("the token's issuer has no signing key")
	default:
		return conversation.NewError(conversation.Unavailable, "the DID document of the token's issuer is unavailable")
	}
}

// useOnce records the token as used, or rejects it if it was used before.
func (v *Verifier) useOnce(ctx context.Context, c *claims, now time.Time) error {
	ttl := max(v.config.JTITTL, c.expires.Sub(now)+time.Second)
	fresh, err := v.replays.use(ctx, replayKey(c.Issuer, c.ID), ttl)
	if err == nil && !fresh {
		return conversation.NewError(conversation.ReplayDetected, "the token was already used")
	}
	return err
}

// accountPrefix is the number of characters in a replay key that identify the account.
const accountPrefix = 8

// replayKey returns a key of fixed length for one token of one issuer, so that callers cannot
// use up the ids of others. All keys of an account start with the same accountPrefix
// characters.
func replayKey(issuer, jti string) string {
	account := sha256.Sum256([]byte(conversation.Account(issuer)))
	sum := sha256.Sum256([]byte(issuer + "\x00" + jti))
	return base64.RawURLEncoding.EncodeToString(append(account[:accountPrefix/4*3], sum[:16]...))
}

// invalid returns an InvalidToken error.
func invalid(message string) *conversation.Error {
	return conversation.NewError(conversation.InvalidToken, "%s", message)
}

var errSignature = invalid("the token's signature does not match its issuer's key")
