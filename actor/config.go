package actor

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/conversation"
	"catbird/persistence"
)

// Store is the part of persistence.Store that actors use.
type Store interface {
	Peek(ctx context.Context, convos []string) ([]*persistence.Peek, error)
	Claim(ctx context.Context, session string, convos []string) ([]persistence.ClaimResult, error)
	Release(ctx context.Context, session string, claims []persistence.Claim) error
	Append(ctx context.Context, writes []*conversation.WriteBatch) ([]persistence.AppendOutcome, error)
	Lookup(ctx context.Context, convos []string, keys []persistence.RequestKey) ([]*conversation.PriorResult, error)
	LoadGroup(ctx context.Context, convo string) (conversation.GroupSource, error)
	LoadConsent(ctx context.Context, convo string) (conversation.Consent, error)
	UpdateUnread(ctx context.Context, convos []string) error
}

// Session is a session of this node in the database, under which it claims
// conversations.
type Session interface {
	ID() string
	// Trusted reports whether state that was loaded under the session is valid at
	// now. It must not block or allocate.
	Trusted(now time.Time) bool
}

// Sessions provides the session for new claims. Current returns nil while there is none.
type Sessions interface {
	Current() Session
}

// Lease keeps a copy of the claims where other nodes find them without querying the database. It is
// only a hint: the claim in the database decides.
type Lease interface {
	// Acquire takes the leases of conversations that this node is about to claim. It
	// returns the owners of any that are leased to other live nodes.
	Acquire(ctx context.Context, session string, convos []string) (held map[string]persistence.Owner, err error)
	// Claimed writes the leases of granted claims, with their fences, even without Acquire. It must not block.
	Claimed(session string, claims []persistence.Claim)
	// Release releases the leases of convos. It must not block.
	Release(session string, convos []string)
}

type noLease struct{}

func (noLease) Acquire(context.Context, string, []string) (map[string]persistence.Owner, error) {
	return nil, nil
}
func (noLease) Claimed(string, []persistence.Claim) {}
func (noLease) Release(string, []string)            {}

// Config configures a Registry. Store, Sessions and Logger are required.
type Config struct {
	Store    Store
	Sessions Sessions
	Policy   conversation.Policy
	Logger   *slog.Logger
	// Registerer registers the metrics. If nil, they are not exported.
	Registerer prometheus.Registerer
	// Traced adds events to the spans of requests.
	Traced bool
	// OneWriter is set if the store runs one transaction at a time. A second append would only queue there,
	// behind other writes, and without the requests that arrive meanwhile.
	OneWriter bool
	// Lease is nil if there are no other nodes.
	Lease Lease
	// UsesActor reports whether a conversation stays in memory when its actor is idle. If nil, all
	// conversations do.
	UsesActor func(convo string) bool

	MaxActors    int           // default 100,000
	MailboxSize  int           // requests, default 1,024
	MailboxBytes int           // default 64 MiB
	NodeMessages int           // requests in progress on the node, default 65,536
	NodeBytes    int           // their size, default 256 MiB
	IdleTimeout  time.Duration // default 24 h
	// GroupBytes and GroupIdleTimeout limit the groups of protected conversations that stay in
	// memory; default 128 MiB and 1 min.
	GroupBytes       int
	GroupIdleTimeout time.Duration
	// StoreTimeout limits each store call; default 5 s.
	StoreTimeout time.Duration
	// UnreadInterval is how long the unread counts in the database may be behind;
	// default 10 s. Readers always see exact counts.
	UnreadInterval time.Duration
}

func (c Config) withDefaults() Config {
	c.MaxActors = cmp.Or(c.MaxActors, 100_000)
	c.MailboxSize = cmp.Or(c.MailboxSize, 1024)
	c.MailboxBytes = cmp.Or(c.MailboxBytes, 64<<20)
	c.NodeMessages = cmp.Or(c.NodeMessages, 1<<16)
	c.NodeBytes = cmp.Or(c.NodeBytes, 256<<20)
	c.IdleTimeout = cmp.Or(c.IdleTimeout, 24*time.Hour)
	c.GroupBytes = cmp.Or(c.GroupBytes, 128<<20)
	c.GroupIdleTimeout = cmp.Or(c.GroupIdleTimeout, time.Minute)
	c.StoreTimeout = cmp.Or(c.StoreTimeout, 5*time.Second)
	c.UnreadInterval = cmp.Or(c.UnreadInterval, 10*time.Second)
	c.Policy = cmp.Or(c.Policy, conversation.DefaultPolicy())
	if c.Lease == nil {
		c.Lease = noLease{}
	}
	if c.UsesActor == nil {
		c.UsesActor = func(string) bool { return true }
	}
	return c
}

// Errors that callers handle, in addition to *conversation.Error, persistence.ErrUnavailable,
// persistence.ErrOutcomeUnknown and *persistence.OwnedElsewhereError. Each may be
// joined with ErrOutcomeUnknown.
var (
	// ErrMoving means that the conversation is being released, or that this node's session has just
	// ended. The caller should retry shortly.
	ErrMoving = errors.New("conversation is moving")
	// ErrClosed means that the registry has stopped.
	ErrClosed = errors.New("actor registry has stopped")

	errGone        = errors.New("actor is gone")
	errMailboxFull = errors.New("mailbox is full")
)
