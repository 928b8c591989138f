package router

import (
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"math"
	"net/netip"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"catbird/conversation"
	"catbird/events"
	"catbird/persistence"
	"catbird/router/auth"
	"catbird/router/moderation"
	"catbird/router/traffic"
)

// Dispatcher runs operations where a conversation is processed. Its methods block
// until there is a result or ctx is done, and are safe for concurrent use. Errors
// meant for the client are of type *[conversation.Error].
type Dispatcher interface {
	// Execute carries out a change.
	Execute(ctx context.Context, r *conversation.Request) (conversation.Result, error)
	// Epoch returns the current epoch of convo if caller is a member.
	Epoch(ctx context.Context, convo, caller string) (int64, error)
	// CountPath records in logs and metrics that op reads convo from the store,
	// without Execute or Epoch.
	CountPath(ctx context.Context, op conversation.Op, convo string)
}

// Store contains the operations that any node may run directly on the database.
// [persistence.Store] documents them.
type Store interface {
	persistence.HistoryRequests
	persistence.Bookmarks
	persistence.Links
	persistence.Notices
	persistence.Devices
	persistence.DeviceKeys
	persistence.Blocks
	persistence.Contacts
	persistence.Uploads
	persistence.Backups
	persistence.Exports
	persistence.Archiving
	persistence.Summaries
	persistence.Updates
	Backlog() time.Duration
	Mute(ctx context.Context, convo, caller string, mode persistence.MuteMode) error
	DeletePushSubscription(ctx context.Context, did, device string) error
	RequestErasure(ctx context.Context, account string) error
	FindErasure(ctx context.Context, account string) (*persistence.Erasure, error)
	Epoch(ctx context.Context, convo, caller string) (int64, error)
	Messages(ctx context.Context, q persistence.MessagesQuery) (persistence.MessagesPage, error)
	DeleteMessages(ctx context.Context, d persistence.Deletion) error
	ReportTag(ctx context.Context, convo, messageID string) ([]byte, error)
	AddReport(ctx context.Context, r persistence.Report) error
	MarkRead(ctx context.Context, convo, caller string, seq int64) (marked int64, err error)
	Commits(ctx context.Context, q persistence.CommitsQuery) (persistence.CommitsPage, error)
	Convos(ctx context.Context, q persistence.ConvosQuery) (persistence.ConvosPage, error)
	Convo(ctx context.Context, convo, caller string) (persistence.ConvoView, error)
	Accept(ctx context.Context, convo, caller string) error
	Accepted(ctx context.Context, convo, caller string) (bool, error)
	Roster(ctx context.Context, convo, caller, since string) (persistence.Roster, error)
	Roles(ctx context.Context, convo, caller string) (persistence.Roster, error)
	LoadGroup(ctx context.Context, convo string) (conversation.GroupSource, error)
	PastGroup(ctx context.Context, convo string, epoch, seq int64) (conversation.PastGroup, error)
	GroupInfo(ctx context.Context, convo, caller string) (persistence.GroupInfo, error)
	PendingWelcomes(ctx context.Context, caller, device, after string, limit int) ([]string, error)
	Welcome(ctx context.Context, convo, caller, device string) (persistence.WelcomeView, error)
	ConfirmWelcome(ctx context.Context, convo, caller, device string, success bool) error
	AllPendingWelcomes(ctx context.Context, caller, device, after string, limit int) ([]string, error)
	NextWelcome(ctx context.Context, convo, caller, device string, afterSeq int64) (persistence.WelcomeView, error)
	ConfirmWelcomes(ctx context.Context, convo, caller, device string, seq int64) error
	Create(ctx context.Context, c persistence.CreateRequest) (response []byte, repeated bool, err error)
	Lookup(ctx context.Context, convos []string, refs []persistence.RequestKey) ([]*conversation.PriorResult, error)
}

// Verifier authenticates callers and issues access tokens. [auth.Verifier] documents its
// methods.
type Verifier interface {
	Verify(ctx context.Context, token, nsid string, admit func(auth.Caller) error) (auth.Caller, error)
	CreateAccessToken(ctx context.Context, caller, device string, origin persistence.TokenOrigin) (token string, expires time.Time, err error)
	DeleteAccessTokens(ctx context.Context, caller, token string) error
	Origin(ctx context.Context, token string) (*persistence.TokenOrigin, error)
	CheckRevocation(ctx context.Context, caller string, origin *persistence.TokenOrigin) error
	Recheck(ctx context.Context, caller, token string) error
	Revoke(ctx context.Context, caller, token string) error
	ForgetRevocation(did string)
	Forget(hash [sha256.Size]byte)
}

// Config configures a [Router]. Dispatcher, Store, Verifier and Events are required.
type Config struct {
	Dispatcher Dispatcher
	Store      Store
	Verifier   Verifier
	// AccountStatus keeps inactive accounts out. If it is nil, all accounts count as active.
	AccountStatus AccountStatus
	// Events sends events to subscribers, encoded by [EncodeEvent].
	Events *events.Hub
	// Policy applies to new conversations. The zero value means
	// [conversation.DefaultPolicy].
	Policy conversation.Policy
	// Files configures attachments. The zero value refuses uploads.
	Files Files
	// WebPush stores subscriptions. If it is nil, they are refused.
	WebPush WebPush
	// Mentioned is called with the accounts that a stored message names. It must not block, and may be nil.
	Mentioned func(convo string, seq int64, dids []string)
	// ErasureRequested is called when an account must be erased. It must not block, and may be nil.
	ErasureRequested func()
	// Gate and Quotas apply bans and the limits of accounts. Each may be nil.
	Gate   *moderation.Gate
	Quotas *moderation.Quotas
	// Traffic counts requests by conversation and account. It may be nil.
	Traffic *traffic.Counter

	// RequestTimeout limits the time for receiving a request's body and, separately,
	// the time for processing it. 0 means 30 s.
	RequestTimeout time.Duration
	// MaxInFlight is how many authenticated requests are processed concurrently; 0 means
	// 2,048. One account may use a quarter of that. Further requests fail with Overloaded.
	MaxInFlight int
	// Memory is how many bytes the process may use; 0 means no limit. The bodies and responses of
	// requests get a third of that, but at least 96 MiB and at most 512 MiB.
	Memory int64
	// CPUBacklog returns how long goroutines wait for a CPU, or 0 if few do. It may be nil.
	CPUBacklog func() time.Duration
	// RateLimit is the number of requests per second for each account, and for each address that
	// sends requests without a valid token. 0 means no limit. RateBurst is the largest burst; 0
	// means four times the rate.
	RateLimit float64
	RateBurst int
	// TrustedProxies are the networks whose X-Forwarded-For headers name a client's address. If there
	// are none, private addresses can name one, but the clients that each of them names also share a
	// limit. BehindProxy lifts that limit for the address that connects.
	TrustedProxies []netip.Prefix
	BehindProxy    bool

	// Draining reports whether this node is shutting down. Responses then ask clients
	// to close the connection. Nil means never.
	Draining func() bool
	// OwnerName returns the name of the node that probably owns a conversation, for [HeaderOwner].
	// It must not block. If it is nil or returns "", responses name no owner.
	OwnerName func(convo string) string
	// UsesActor reports whether an actor serves a conversation. ObserveChange is called after the response to each
	// change that has reached the Dispatcher. Neither may block, and each may be nil.
	UsesActor     func(convo string) bool
	ObserveChange func(convo string, byActor bool, took time.Duration, failed bool)
	// MessageRecords reports whether the store may contain idempotency records of messages. If so,
	// each message with a key is looked up before it is stored. Nil means never.
	MessageRecords func() bool

	TracerProvider trace.TracerProvider  // creates one span per request; nil: no tracing
	Clock          func() time.Time      // nil: time.Now
	Registerer     prometheus.Registerer // nil: metrics are not exported
	Logger         *slog.Logger          // nil: slog.Default()
}

const (
	defaultTimeout  = 30 * time.Second
	defaultInFlight = 2048
)

// Router is the http.Handler of the client API. It is safe for concurrent use.
type Router struct {
	config           Config
	engine           *gin.Engine
	callables        map[string]*endpoint
	inFlight         *inFlight
	overload         overload
	connects         *connects
	joins            joins
	backupUploads    backupUploads
	accountLimiter   *auth.RateLimiter[string] // nil: no limit
	addressLimiter   *addressLimiter
	ephemeralLimiter *auth.RateLimiter[string]
	removalLimiter   *auth.RateLimiter[string] // for removeDevice
	testPushLimiter  *auth.RateLimiter[string]
	metrics          *metrics
	requestIDs       requestIDs
	tracer           trace.Tracer // nil: no tracing
	log              *slog.Logger
}

// New returns a Router. It fails if c is incomplete.
func New(c Config) (*Router, error) {
	if c.Dispatcher == nil || c.Store == nil || c.Verifier == nil || c.Events == nil {
		return nil, errors.New("the API needs a Dispatcher, a Store, a Verifier and Events")
	}
	c.setDefaults()
	rt := &Router{
		config:           c,
		inFlight:         newInFlight(int64(c.MaxInFlight), c.Memory),
		connects:         newConnects(c.MaxInFlight),
		accountLimiter:   auth.NewRateLimiter[string](c.RateLimit, c.RateBurst, c.Clock),
		addressLimiter:   newAddressLimiter(&c),
		ephemeralLimiter: auth.NewRateLimiter[string](ephemeralRate, ephemeralBurst, c.Clock),
		removalLimiter:   auth.NewRateLimiter[string](removalRate, 2*conversation.MaxDevices, c.Clock),
		testPushLimiter:  auth.NewRateLimiter[string](testPushRate, testPushBurst, c.Clock),
		backupUploads:    newBackupUploads(),
		requestIDs:       newRequestIDs(),
		log:              c.Logger.With("component", "router"),
	}
	if c.TracerProvider != nil {
		rt.tracer = c.TracerProvider.Tracer("catbird/router")
	}
	c.Events.OnSessionEnd(rt.forgetSession)
	table := append(endpoints(), linkCheck())
	rt.metrics = newMetrics(c.Registerer, table, rt.inFlight)
	rt.engine, rt.callables = rt.newEngine(table), callablesOf(table)
	return rt, nil
}

func (c *Config) setDefaults() {
	if c.Policy == (conversation.Policy{}) {
		c.Policy = conversation.DefaultPolicy()
	}
	if c.RequestTimeout <= 0 {
		c.RequestTimeout = defaultTimeout
	}
	if c.MaxInFlight <= 0 {
		c.MaxInFlight = defaultInFlight
	}
	if c.Memory == 0 {
		c.Memory = math.MaxInt64
	}
	if c.Draining == nil {
		c.Draining = func() bool { return false }
	}
	if c.CPUBacklog == nil {
		c.CPUBacklog = func() time.Duration { return 0 }
	}
	if c.Traffic == nil {
		c.Traffic = new(traffic.Counter)
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
}

// now returns the time to store with a change, in UTC and in microseconds, which is
// the precision of the databases.
func (rt *Router) now() time.Time { return rt.config.Clock().UTC().Truncate(time.Microsecond) }
