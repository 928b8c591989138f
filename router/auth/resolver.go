package auth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/bluesky-social/indigo/atproto/atcrypto"
	"github.com/bluesky-social/indigo/atproto/identity"
	"github.com/bluesky-social/indigo/atproto/syntax"
	"github.com/hashicorp/golang-lru/v2/simplelru"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/net/publicsuffix"
	"golang.org/x/time/rate"

	"catbird/conversation"
	"catbird/persistence"
)

// ErrNoKey means that a DID has no usable signing key: the DID does not exist, its document
// is invalid or contains no key, or its method is not supported. Retrying does not help.
var ErrNoKey = errors.New("no signing key")

var errClosed = errors.New("the resolver is closed")

// The DID methods of the AT Protocol.
const (
	methodPLC = "plc"
	methodWeb = "web"
)

// ResolverConfig configures a [DIDResolver]. The zero value is ready to use.
type ResolverConfig struct {
	// PLCURL is the directory of did:plc; "" means https://plc.directory. The operator
	// chooses it, so it may be private and use HTTP. That does not apply to hosts that users choose.
	PLCURL string
	// HandleResolverURL is a service with com.atproto.identity.resolveHandle, which may also be
	// private. "" means that the resolver asks the domain of each handle.
	HandleResolverURL string
	// Transport fetches documents. Nil means a transport that connects only to public
	// addresses; any other transport gives up that protection.
	Transport http.RoundTripper
	// Store, if not nil, shares keys between nodes for an outage of the directory. See [DIDResolver.StoreKey].
	Store persistence.SigningKeys

	// CacheSize is the number of cached keys; 0 means 50,000. DIDs without a key have a
	// separate cache of a quarter of that size, so that bogus DIDs cannot evict keys.
	CacheSize int
	// TTL is how long a key is used before its document is fetched again; 0 means 10
	// minutes. While that happens, or fails, the key stays in use for up to 6 × TTL.
	// While the PLC directory fails, the key of a did:plc stays in use for a week.
	TTL time.Duration
	// NegativeTTL is how long the absence of a key is cached; 0 means 30 s.
	NegativeTTL time.Duration
	// RefreshInterval is the minimum time between two fetches of the same document that
	// are caused by signatures that do not match; 0 means 30 s.
	RefreshInterval time.Duration
	// Timeout limits one fetch; 0 means 5 s.
	Timeout time.Duration
	// Concurrency limits the number of concurrent fetches; 0 means 32. The limit
	// applies separately to unknown DIDs of each method and to DIDs with a cached key. All
	// hosts of one registered domain together may use an eighth of it.
	Concurrency int

	Clock      func() time.Time      // nil: time.Now
	Registerer prometheus.Registerer // nil: metrics are not exported
	Logger     *slog.Logger          // nil: slog.Default()
}

const (
	// staleTTLs is how long keys are used if their document cannot be fetched, in TTLs.
	staleTTLs = 6
	// outageMemory is how long after a failure of the directory older keys are used without waiting for it.
	outageMemory = time.Minute
	// failureTTL is the time until the next attempt after a temporary failure.
	failureTTL = 3 * time.Second
	// maxWaiters is the maximum number of requests that wait for the same document.
	maxWaiters = 16
)

// Limits on fetches that are caused by signatures that do not match, for all DIDs together.
const (
	refreshRate  = 20 // per second
	refreshBurst = 50
)

// DIDResolver finds signing keys in DID documents and caches them. Concurrent lookups of one DID
// share a fetch. It is safe for concurrent use, and must be closed.
type DIDResolver struct {
	config         ResolverConfig
	directory      identity.BaseDirectory
	plc            *identity.BaseDirectory // for did:plc
	handles        handleDirectory
	pause          *directoryPause
	transports     []*http.Transport // those that the resolver has created
	refreshLimiter *rate.Limiter
	metrics        *resolverMetrics
	log            *slog.Logger

	ctx    context.Context // parent of all fetches; canceled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // fetches in progress

	mu        sync.Mutex
	closed    bool
	plcFailed time.Time                            // when the last fetch from the PLC directory has failed; zero if it has not
	keys      *simplelru.LRU[string, lookupResult] // by DID
	noKeys    *simplelru.LRU[string, lookupResult] // DIDs without a key; err is set
	fetches   map[string]*fetch                    // in progress, by DID
	fetching  map[string]int                       // number of fetches in progress, by the name of a fetchLimit
}

var _ Resolver = (*DIDResolver)(nil)

// lookupResult is the cached result of the last fetch of a document.
type lookupResult struct {
	key     atcrypto.PublicKey
	err     error     // set if key is nil
	fetched time.Time // when the fetch found the key or failed
	refresh time.Time // when to fetch the document again
	failure error     // why the last fetch has failed, if key is from an earlier one
	recent  *recentFetch
	// answered is when a fetch has last found the key, or that there is none.
	answered time.Time
}

// answer returns the key, or an error. A refresh gets no key that may be outdated, because the verifier would
// conclude that the token is invalid.
func (l lookupResult) answer(refresh bool) (atcrypto.PublicKey, error) {
	if refresh && l.failure != nil {
		return nil, l.failure
	}
	return l.key, l.err
}

// fetch is a fetch in progress.
type fetch struct {
	waiters int           // guarded by DIDResolver.mu
	done    chan struct{} // closed when lookupResult is set
	lookupResult
}

// NewResolver returns a DIDResolver.
func NewResolver(c ResolverConfig) *DIDResolver {
	c = c.withDefaults()
	r := &DIDResolver{
		config:         c,
		refreshLimiter: rate.NewLimiter(refreshRate, refreshBurst),
		metrics:        newResolverMetrics(c.Registerer),
		log:            c.Logger.With("component", "auth"),
		keys:           newLRU[string, lookupResult](c.CacheSize),
		noKeys:         newLRU[string, lookupResult](c.CacheSize / 4),
		fetches:        map[string]*fetch{},
		fetching:       map[string]int{},
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	public, private := c.Transport, c.Transport
	if c.Transport == nil {
		r.transports = []*http.Transport{publicTransport(), newTransport(nil)}
		public, private = r.transports[0], r.transports[1]
	}
	r.directory = newDirectory(documentTransport{public}, c.Timeout)
	r.handles = newHandleDirectory(c, public, private)
	toPLC := statusTransport{next: public}
	if c.PLCURL != "" {
		toPLC = statusTransport{next: private, allowHTTP: true}
	}
	r.pause = &directoryPause{clock: c.Clock}
	plc := newDirectory(pausingTransport{toPLC, r.pause}, c.Timeout)
	plc.PLCURL = strings.TrimRight(c.PLCURL, "/")
	r.plc = &plc
	return r
}

func newDirectory(transport http.RoundTripper, timeout time.Duration) identity.BaseDirectory {
	return identity.BaseDirectory{
		SkipHandleVerification: true,
		UserAgent:              userAgent,
		HTTPClient:             http.Client{Transport: transport, Timeout: timeout, CheckRedirect: refuseRedirect},
	}
}

const userAgent = "catbird"

func refuseRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

func (c ResolverConfig) withDefaults() ResolverConfig {
	setDefault(&c.CacheSize, 50_000)
	setDefault(&c.TTL, 10*time.Minute)
	setDefault(&c.NegativeTTL, 30*time.Second)
	setDefault(&c.RefreshInterval, 30*time.Second)
	setDefault(&c.Timeout, 5*time.Second)
	setDefault(&c.Concurrency, 32)
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	return c
}

func setDefault[T int | time.Duration](v *T, d T) {
	if *v <= 0 {
		*v = d
	}
}

// Close cancels all fetches in progress and waits for them. Later calls of Key fail. Close
// may be called several times.
func (r *DIDResolver) Close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.cancel()
	r.wg.Wait()
	for _, t := range r.transports {
		t.CloseIdleConnections()
	}
}

// Key implements [Resolver]. If a cached key is due for a refresh, Key returns it immediately and
// fetches the document in the background. So callers with a cached key depend neither on the
// host of their document nor on the number of other fetches. Besides ErrNoKey, Key returns
// Overloaded if too many fetches are in progress or too many requests wait for this one.
func (r *DIDResolver) Key(ctx context.Context, did string) (atcrypto.PublicKey, error) {
	return r.lookUp(ctx, did, false)
}

// Refresh implements [Resolver].
func (r *DIDResolver) Refresh(ctx context.Context, did string) (atcrypto.PublicKey, error) {
	return r.lookUp(ctx, did, true)
}

func (r *DIDResolver) lookUp(ctx context.Context, did string, refresh bool) (atcrypto.PublicKey, error) {
	parsed, err := syntax.ParseDID(did)
	if err != nil || !isResolvable(parsed) {
		return nil, fmt.Errorf("%q is not a valid did:plc or did:web: %w", did, ErrNoKey)
	}
	r.mu.Lock()
	cached, ok := r.keys.Get(did)
	if !ok {
		cached, ok = r.noKeys.Get(did)
	}
	now := r.config.Clock()
	if ok && !r.mustFetchLocked(ctx, did, cached, now, refresh) {
		r.mu.Unlock()
		r.metrics.cacheHits.Inc()
		return cached.answer(refresh)
	}
	// An older key waits for the fetch, unless the directory is already known to fail.
	usable := r.isUsable(cached, now) || now.Sub(r.plcFailed) < outageMemory && outlastsOutage(parsed, cached, now)
	if ctx.Value(cachedKeysOnly{}) != nil && !usable {
		r.mu.Unlock()
		return nil, errCachedKeysOnly
	}
	f, err := r.startFetchLocked(parsed, cached)
	if !refresh && usable {
		r.mu.Unlock()
		r.metrics.cacheHits.Inc()
		return cached.key, nil // if err is set, a later request starts the fetch
	}
	if err == nil && f.waiters == maxWaiters {
		err = conversation.NewError(conversation.Overloaded, "too many requests are waiting for the DID document of the token's issuer")
	}
	if err != nil {
		r.mu.Unlock()
		return nil, err
	}
	f.waiters++
	r.mu.Unlock()
	select {
	case <-f.done:
		return f.answer(refresh)
	case <-ctx.Done():
		r.mu.Lock()
		f.waiters--
		r.mu.Unlock()
		return nil, ctx.Err()
	}
}

// mustFetchLocked reports whether the document must be fetched even though its last result is
// cached. r.mu must be held.
func (r *DIDResolver) mustFetchLocked(ctx context.Context, did string, cached lookupResult, now time.Time, refresh bool) bool {
	switch {
	case !refresh:
		return !now.Before(cached.refresh)
	case ctx.Value(cachedKeysOnly{}) != nil:
		return false
	case r.fetches[did] != nil:
		return true // joins the fetch in progress
	default:
		return now.Sub(cached.fetched) >= r.config.RefreshInterval && (cached.failure == nil || !now.Before(cached.refresh)) &&
			r.refreshLimiter.AllowN(now, 1)
	}
}

// isUsable reports whether the cached key may be used while its document is fetched again or
// cannot be fetched.
func (r *DIDResolver) isUsable(cached lookupResult, now time.Time) bool {
	return cached.key != nil && now.Sub(cached.fetched) < staleTTLs*r.config.TTL
}

// outlastsOutage reports whether the cached key may be used while the PLC directory fails.
func outlastsOutage(did syntax.DID, cached lookupResult, now time.Time) bool {
	return did.Method() == methodPLC && cached.key != nil && now.Sub(cached.fetched) < persistence.SigningKeyLife
}

type cachedKeysOnly struct{}

var errCachedKeysOnly = conversation.NewError(conversation.RateLimitExceeded, "too many requests without a valid token from this address; new token issuers are not accepted for now")

// CachedKeysOnly returns a context with which a [DIDResolver] never waits for a document: it
// returns cached keys, and RateLimitExceeded for all other DIDs.
func CachedKeysOnly(ctx context.Context) context.Context {
	return context.WithValue(ctx, cachedKeysOnly{}, true)
}

// plcLength is the length of the identifier in a did:plc, in base32 characters.
const plcLength = 24

// isResolvable reports whether did has a supported method and a valid identifier. Checking
// the identifier avoids requests to the directory for bogus DIDs.
func isResolvable(did syntax.DID) bool {
	switch did.Method() {
	case methodWeb:
		return true
	case methodPLC:
		id := did.Identifier()
		return len(id) == plcLength && strings.Trim(id, "abcdefghijklmnopqrstuvwxyz234567") == ""
	default:
		return false
	}
}

// cacheLocked stores the result of a fetch. r.mu must be held.
func (r *DIDResolver) cacheLocked(did string, result lookupResult) {
	if result.err != nil {
		r.keys.Remove(did)
		r.noKeys.Add(did, result)
		return
	}
	r.noKeys.Remove(did)
	r.keys.Add(did, result)
}

// startFetchLocked returns the fetch of did's document that is in progress, or starts one. A
// fetch continues when its callers have disconnected, because others may be waiting for it.
// r.mu must be held.
func (r *DIDResolver) startFetchLocked(did syntax.DID, cached lookupResult) (*fetch, error) {
	if f, ok := r.fetches[string(did)]; ok {
		return f, nil
	}
	if r.closed {
		return nil, errClosed
	}
	limits := r.fetchLimits(did, cached)
	for _, l := range limits {
		if r.fetching[l.name] >= l.max {
			return nil, conversation.NewError(conversation.Overloaded, "too many DID documents of token issuers are being fetched")
		}
	}
	f := &fetch{done: make(chan struct{})}
	r.fetches[string(did)] = f
	for _, l := range limits {
		r.fetching[l.name]++
	}
	r.wg.Go(func() {
		f.lookupResult = r.fetchKey(did, cached)
		r.mu.Lock()
		r.cacheLocked(string(did), f.lookupResult)
		if did.Method() == methodPLC {
			r.plcFailed = time.Time{}
			if f.failure != nil || f.err != nil && !errors.Is(f.err, ErrNoKey) {
				r.plcFailed = r.config.Clock()
			}
		}
		delete(r.fetches, string(did))
		for _, l := range limits {
			if r.fetching[l.name]--; r.fetching[l.name] == 0 {
				delete(r.fetching, l.name)
			}
		}
		r.mu.Unlock()
		close(f.done)
	})
	return f, nil
}

// fetchLimit limits the number of concurrent fetches that share a name.
type fetchLimit struct {
	name string
	max  int
}

// fetchLimits returns the limits that apply to fetching did's document. Unknown DIDs, which
// anyone can invent, do not use the capacity for known accounts, and the hosts of one domain
// leave most of the capacity to others.
func (r *DIDResolver) fetchLimits(did syntax.DID, cached lookupResult) []fetchLimit {
	all := fetchLimit{did.Method(), r.config.Concurrency}
	if cached.key != nil {
		all.name = "known"
	}
	if did.Method() != methodWeb {
		return []fetchLimit{all}
	}
	host := strings.ToLower(did.Identifier())
	domain, err := publicsuffix.EffectiveTLDPlusOne(host)
	if err != nil { // the host itself is a public suffix
		domain = host
	}
	return []fetchLimit{all, {all.name + " " + domain, max(1, r.config.Concurrency/8)}}
}

// fetchKey fetches did's document and returns the result to cache.
func (r *DIDResolver) fetchKey(did syntax.DID, cached lookupResult) lookupResult {
	ctx, cancel := context.WithTimeout(r.ctx, r.config.Timeout)
	defer cancel()
	start := r.config.Clock()
	key, doc, err := r.fetchDocument(ctx, did)
	now := r.config.Clock()
	r.metrics.count(did.Method(), err, now.Sub(start))
	if err != nil && !errors.Is(err, ErrNoKey) {
		cached = r.newestKnown(did, cached)
	}
	switch {
	case err == nil:
		recent := &recentFetch{at: now}
		recent.pds, recent.err = pdsOf(doc)
		return lookupResult{key: key, fetched: now, answered: now, refresh: now.Add(r.config.TTL), recent: recent}
	case errors.Is(err, ErrNoKey):
		return lookupResult{err: err, fetched: now, answered: now, refresh: now.Add(r.config.NegativeTTL)}
	case r.isUsable(cached, now), outlastsOutage(did, cached, now):
		r.log.Warn("cannot fetch a DID document; the cached key stays in use", "did", did, "error", err)
		cached.refresh, cached.failure, cached.recent = now.Add(failureTTL), err, &recentFetch{at: now, err: err}
		return cached
	default:
		return lookupResult{err: err, fetched: now, answered: cached.answered, refresh: now.Add(failureTTL)}
	}
}

// fetchDocument returns did's document and its signing key. It recovers from panics, because
// the document may contain anything.
func (r *DIDResolver) fetchDocument(ctx context.Context, did syntax.DID) (key atcrypto.PublicKey, doc *identity.DIDDocument, err error) {
	defer func() {
		if p := recover(); p != nil {
			r.log.Error("parsing a DID document panicked", "did", did, "panic", p)
			key, err = nil, fmt.Errorf("cannot parse the document of %s: %w", did, ErrNoKey)
		}
	}()
	directory := &r.directory
	if did.Method() == methodPLC {
		directory = r.plc
	}
	doc, err = directory.ResolveDID(ctx, did)
	if err != nil {
		if isPermanent(did, err) {
			return nil, nil, fmt.Errorf("resolve %s: %w: %w", did, ErrNoKey, err)
		}
		return nil, nil, fmt.Errorf("resolve %s: %w", did, err)
	}
	ident := identity.ParseIdentity(doc)
	key, err = ident.PublicKey()
	if err != nil {
		return nil, nil, fmt.Errorf("read the key of %s: %w: %w", did, ErrNoKey, err)
	}
	return key, doc, nil
}

// isPermanent reports whether fetching the document again would fail in the same way.
func isPermanent(did syntax.DID, err error) bool {
	var syntaxError *json.SyntaxError
	var typeError *json.UnmarshalTypeError
	switch {
	case did.Method() == methodPLC: // any other response is a fault of the directory, or of a proxy before it
		return errors.Is(err, identity.ErrDIDNotFound) || errors.Is(err, errTooLarge)
	case errors.Is(err, errNotPublic), errors.Is(err, errNotHTTPS), errors.Is(err, errTooLarge):
		return true
	case errors.As(err, &syntaxError), errors.As(err, &typeError):
		return true
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return false
	default:
		return !errors.Is(err, identity.ErrDIDResolutionFailed)
	}
}
