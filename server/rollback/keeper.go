// Package rollback changes the flags of a node, and keeps its actors off after a rollback.
//
// A rollback is a command that turns actors off on all nodes. It is stored in the database, and also
// applies to nodes that start later or have missed the command. It ends in two ways:
//
//   - for all nodes, with a command that turns actors on on all nodes;
//   - for one node, when that starts with ENABLE_ACTOR_SYSTEM=false. From then on, its settings decide.
//
// A rollback needs no database to take effect. Each node that has received it stores it as soon as it
// can, and until then starting nodes get it from that node.
//
// Only a command or a start turns actors on. If the database loses a rollback, running nodes stay off.
package rollback

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"catbird/cluster/dispatch"
	"catbird/persistence"
	"catbird/router/admin"
)

const (
	// storeTimeout bounds a read or a write of the rollback.
	storeTimeout = 3 * time.Second
	// releaseTimeout bounds the wait for actors to stop when there is no request whose context would bound it.
	releaseTimeout = 30 * time.Second
)

// Config configures a Keeper. All fields are required.
type Config struct {
	Node    string
	Enabled bool // ENABLE_ACTOR_SYSTEM
	Store   persistence.Rollbacks
	Flags   func() dispatch.Flags
	// SetFlags sets the flags even if it fails to release conversations.
	SetFlags func(context.Context, dispatch.Flags) error
	Logger   *slog.Logger
}

// Keeper implements [admin.FlagStore]. Its methods are safe for concurrent use.
type Keeper struct {
	cfg     Config
	current atomic.Pointer[admin.Rollback] // nil without a rollback

	mu         sync.Mutex // serializes all changes, with their calls to the database
	endUnsaved bool       // the rollback has ended for this node, but the database does not record that yet
}

// New returns a Keeper. Call Load before the node serves, and then Sync regularly.
func New(cfg Config) *Keeper { return &Keeper{cfg: cfg} }

// Flags returns the flags and the rollback. It does not block.
func (k *Keeper) Flags() admin.Flags {
	f := k.cfg.Flags()
	return admin.Flags{ActorSystem: f.ActorSystem, RolloutPercent: f.RolloutPercent, Rollback: k.current.Load()}
}

// SetFlags applies a valid change. If it cannot end a rollback, it changes nothing.
func (k *Keeper) SetFlags(ctx context.Context, c admin.FlagChange) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	f := k.cfg.Flags()
	if c.ActorSystem != nil {
		f.ActorSystem = *c.ActorSystem
	}
	if c.RolloutPercent != nil {
		f.RolloutPercent = *c.RolloutPercent
	}
	switch {
	case c.All.IsZero() || c.ActorSystem == nil:
	case f.ActorSystem:
		limited, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		if err := k.cfg.Store.EndRollback(limited); err != nil {
			return fmt.Errorf("ending the rollback: %w", err)
		}
		k.adopt(nil)
	default:
		return k.start(ctx, c.All, f)
	}
	return k.cfg.SetFlags(ctx, f)
}

// start starts the rollback that the time at identifies, and applies the flags f, which must have actors off.
func (k *Keeper) start(ctx context.Context, at time.Time, f dispatch.Flags) error {
	k.adopt(&admin.Rollback{At: at, Unsaved: true})
	released := k.cfg.SetFlags(ctx, f)
	if err := k.save(context.WithoutCancel(ctx)); err != nil {
		// While the database is unavailable, the node cannot release its claims either. Each claim is released when its
		// conversation is next used, or ends with the node's session.
		k.cfg.Logger.Warn("the rollback is not stored yet: trying again", "error", errors.Join(err, released))
		return nil
	}
	return released
}

// Load applies the rollback to a node that is starting. peers are the states of other nodes, which may have a rollback
// that the database lacks. Load fails only if it cannot read the database, and may be repeated.
func (k *Keeper) Load(ctx context.Context, peers []admin.Status) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, p := range peers {
		if p.Rollback != nil && p.Rollback.Unsaved {
			k.apply(ctx, &admin.Rollback{At: p.Rollback.At, Unsaved: true}, true)
			break
		}
	}
	if err := k.read(ctx, true); err != nil {
		return err
	}
	k.report(k.save(ctx)) // a node must also start with a full disk
	return nil
}

// IsCurrent reports whether Sync has nothing to do, if the rollback in the database has the time at. It does not block.
func (k *Keeper) IsCurrent(at time.Time) bool {
	if !k.mu.TryLock() {
		return false
	}
	defer k.mu.Unlock()
	r := k.current.Load()
	return r == nil && at.IsZero() || r != nil && r.At.Equal(at) && !r.Unsaved && !k.endUnsaved
}

// Sync stores what is unsaved, and applies a rollback that this node has missed.
func (k *Keeper) Sync(ctx context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.save(ctx); err != nil {
		return err
	}
	return k.read(ctx, false)
}

// Save stores what is unsaved. Call it when the node stops.
func (k *Keeper) Save(ctx context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.save(ctx)
}

// read applies the rollback of the database, unless this node has one that is not stored yet.
func (k *Keeper) read(ctx context.Context, starting bool) error {
	if r := k.current.Load(); r != nil && r.Unsaved {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	switch stored, err := k.cfg.Store.Rollback(limited, k.cfg.Node); {
	case err != nil:
		return err
	case stored.At.IsZero():
		k.adopt(nil)
	default:
		k.apply(ctx, &admin.Rollback{At: stored.At.UTC(), Ended: stored.Ended}, starting)
	}
	return nil
}

// apply turns actors off if r is new to this node. It does so only once for each rollback, so that an operator can
// still try actors on a single node afterwards. If the node is starting with actors off, apply ends r for this node
// instead.
func (k *Keeper) apply(ctx context.Context, r *admin.Rollback, starting bool) {
	if starting && !k.cfg.Enabled && !r.Ended {
		if k.adopt(&admin.Rollback{At: r.At, Ended: true, Unsaved: r.Unsaved}) {
			k.endUnsaved = true
		}
		return
	}
	if !k.adopt(r) || r.Ended {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	k.report(k.cfg.SetFlags(ctx, dispatch.Flags{RolloutPercent: k.cfg.Flags().RolloutPercent}))
}

// adopt makes r the current rollback and logs that, unless the node already has the rollback with r's time.
func (k *Keeper) adopt(r *admin.Rollback) (changed bool) {
	if old := k.current.Load(); old == r || old != nil && r != nil && old.At.Equal(r.At) {
		return false
	}
	k.current.Store(r)
	k.endUnsaved = false
	switch {
	case r == nil:
		k.cfg.Logger.Info("the rollback has ended")
	case r.Ended:
		k.cfg.Logger.Info("the rollback has ended for this node, because it has started with ENABLE_ACTOR_SYSTEM=false", "rollback_at", r.At)
	default:
		k.cfg.Logger.Warn("actors are off because of a rollback: to end it, run catbirdctl flags set --all --actor-system", "rollback_at", r.At)
	}
	return true
}

// save stores what the database lacks.
func (k *Keeper) save(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	r := k.current.Load()
	if r != nil && r.Unsaved {
		if err := k.cfg.Store.StartRollback(ctx, r.At); err != nil {
			return err
		}
		k.current.Store(&admin.Rollback{At: r.At, Ended: r.Ended})
		k.cfg.Logger.Info("the rollback is stored", "rollback_at", r.At)
	}
	if r != nil && k.endUnsaved {
		if err := k.cfg.Store.EndRollbackFor(ctx, k.cfg.Node, r.At); err != nil {
			return err
		}
		k.endUnsaved = false
	}
	return nil
}

// report logs a failure, except an outage of the database, which the health check reports.
func (k *Keeper) report(err error) {
	if err != nil && !errors.Is(err, persistence.ErrUnavailable) {
		k.cfg.Logger.Warn("cannot read, store or apply the rollback", "error", err)
	}
}
