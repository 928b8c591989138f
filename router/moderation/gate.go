package moderation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// Interval is how soon a node applies a change of the bans, and how often it reads the usage and the undelivered reports.
	Interval = 5 * time.Second
	// MaxBans is the number of bans that each node can keep in memory.
	MaxBans  = 100_000
	pageSize = 10_000
)

var errBanned = conversation.NewError(conversation.AccountBanned, "the operator of this service has banned the account")

// ErrErasing refuses an account whose erasure is unfinished, or waits to be repeated after a restore.
var ErrErasing = conversation.NewError(conversation.Unavailable, "the account is being erased; it can start anew when that has finished")

// GateStore is the database of a [Gate].
type GateStore interface {
	persistence.Bans
	persistence.AllowList
	Versions(ctx context.Context) (persistence.Versions, error)
}

// Gate decides which accounts may use the service. It is safe for concurrent use. A nil Gate admits
// every account.
type Gate struct {
	// Restore runs before each reading of the bans, to apply the bans again that a restore of the database has undone.
	// It returns the accounts whose ban or erasure the database still lacks, or has not finished. Restore may be nil.
	// Set it before the first Refresh.
	Restore func(context.Context) (persistence.Locks, error)

	store         GateStore
	policy        Policy
	errNotAllowed error
	onChange      func()
	private       atomic.Bool
	allowed       atomic.Pointer[accounts]
	banned        atomic.Pointer[map[string]bool]
	locked        atomic.Pointer[persistence.Locks] // the result of Restore

	refreshing     chan struct{} // a lock that Refresh holds; it guards succeeded and the versions
	begun          atomic.Int64  // how many calls of Refresh have begun to read
	succeeded      int64         // the value of begun for the last Refresh that has succeeded
	version        persistence.BansVersion
	allowedVersion persistence.DecisionsVersion
}

// NewGate returns a Gate that applies only policy until its first Refresh. onChange is called after the bans or
// the allowed accounts have changed.
func NewGate(store GateStore, policy Policy, onChange func()) *Gate {
	g := &Gate{store: store, policy: policy, onChange: onChange, refreshing: make(chan struct{}, 1)}
	g.errNotAllowed = conversation.NewError(conversation.AccountNotAllowed,
		"only allowed accounts can use this service: ask %s to allow yours", cmp.Or(policy.Contact, "its operator"))
	allowed := accounts(slices.Compact(slices.Sorted(slices.Values(policy.Allowed))))
	g.private.Store(policy.Private)
	g.allowed.Store(&allowed)
	g.banned.Store(&map[string]bool{})
	g.locked.Store(&persistence.Locks{})
	return g
}

// Check returns why did's account is refused, or nil if it is admitted. It never blocks.
func (g *Gate) Check(did string) error {
	if g == nil {
		return nil
	}
	account := conversation.Account(did)
	switch locked := (*g.locked.Load())[account]; { // read the locks first, because Refresh adds a ban before it drops the lock
	case locked == persistence.ActionBan, (*g.banned.Load())[account]:
		return errBanned
	case locked.Subject() == persistence.SubjectErasure:
		return ErrErasing
	case g.Private() && (locked == persistence.ActionDisallow || !g.allowed.Load().has(account)):
		return g.errNotAllowed
	}
	return nil
}

// Admit is like Check, but reads the database again before it refuses an account that is being erased or is not
// allowed. It therefore sees at once that an erasure has finished, or that another node has allowed the account.
func (g *Gate) Admit(ctx context.Context, did string) error {
	if err := g.Check(did); !errors.Is(err, ErrErasing) && !g.IsUnlisted(err) {
		return err
	}
	g.catchUp(ctx)
	return g.Check(did)
}

// Refresh reads the bans and the allowed accounts if they have changed. It reads the version of each list before the
// list itself. If a list changes between two pages, the next Refresh therefore reads it again.
func (g *Gate) Refresh(ctx context.Context) error { return g.refreshAfter(ctx, math.MaxInt64) }

// IsCurrent reports whether the Gate has the lists of these versions, and locks no account out. A lock can end without
// a change of the versions. IsCurrent does not block, and returns false during a Refresh.
func (g *Gate) IsCurrent(v persistence.Versions) bool {
	select {
	case g.refreshing <- struct{}{}:
		defer func() { <-g.refreshing }()
		return g.version == v.Bans && g.allowedVersion == v.Decisions && len(*g.locked.Load()) == 0
	default:
		return false
	}
}

// refreshAfter is like Refresh, but does nothing if another Refresh has succeeded that began after g.begun was number.
// It checks that after it has waited for any running Refresh.
func (g *Gate) refreshAfter(ctx context.Context, number int64) error {
	select {
	case g.refreshing <- struct{}{}:
		defer func() { <-g.refreshing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if g.succeeded > number {
		return nil
	}
	own := g.begun.Add(1)
	if err := g.refresh(ctx); err != nil {
		return err
	}
	g.succeeded = own
	return nil
}

func (g *Gate) refresh(ctx context.Context) error {
	if g.Restore == nil {
		return g.read(ctx)
	}
	locked, err := g.Restore(ctx)
	if err != nil {
		return err
	}
	if before := *g.locked.Load(); !maps.Equal(before, locked) {
		// Keep the old locks beside the new ones until the bans are read. Otherwise, an account whose lock has just
		// become a ban in the database would be admitted for a moment.
		both := persistence.Locks{}
		maps.Copy(both, before)
		for account, action := range locked {
			both.Add(account, action)
		}
		g.locked.Store(&both)
		defer g.onChange()
	}
	if err := g.read(ctx); err != nil {
		return err
	}
	g.locked.Store(&locked)
	return nil
}

func (g *Gate) read(ctx context.Context) error {
	v, err := g.store.Versions(ctx)
	if err != nil {
		return err
	}
	if err := g.readBans(ctx, v.Bans); err != nil {
		return err
	}
	return g.readAllowList(ctx, v.Decisions)
}

func (g *Gate) readBans(ctx context.Context, version persistence.BansVersion) error {
	if version == g.version {
		return nil
	}
	banned := map[string]bool{}
	for after := ""; ; {
		page, err := g.store.ListBans(ctx, after, pageSize)
		if err != nil {
			return fmt.Errorf("read the bans: %w", err)
		}
		for _, b := range page {
			banned[b.Account], after = true, b.Account
		}
		if len(page) < pageSize {
			break
		}
	}
	g.version = version
	g.banned.Store(&banned)
	g.onChange()
	return nil
}

// Ban bans an account: on this node at once, and on the others with their next Refresh.
func (g *Gate) Ban(ctx context.Context, account, reason string) error {
	if banned := *g.banned.Load(); len(banned) >= MaxBans && !banned[account] {
		return conversation.NewError(conversation.QuotaExceeded, "there can be at most %d bans", MaxBans)
	}
	if err := g.store.Ban(ctx, account, reason); err != nil {
		return err
	}
	return g.Refresh(ctx)
}

// Unban ends a ban, and reports whether there was one.
func (g *Gate) Unban(ctx context.Context, account string) (bool, error) {
	if err := g.Refresh(ctx); err != nil {
		return false, err
	}
	wasBanned := (*g.banned.Load())[account]
	if err := g.store.Unban(ctx, account); err != nil {
		return false, err
	}
	return wasBanned, g.Refresh(ctx)
}
