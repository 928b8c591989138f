package rollout

import (
	"cmp"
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
	"catbird/server/config"
)

// releaseTimeout bounds the wait for actors to stop when there is no request whose context would bound it.
const releaseTimeout = 30 * time.Second

// Config configures a Keeper. All fields are required.
type Config struct {
	Node     string
	Settings config.Actors
	Store    persistence.Shares
	Flags    func() dispatch.Flags
	// SetFlags sets the flags even if it fails to release conversations.
	SetFlags func(context.Context, dispatch.Flags) error
	Logger   *slog.Logger
}

// Keeper changes the flags of a node. It implements [admin.FlagStore] and [admin.Rollouts]. Its methods are safe for
// concurrent use.
type Keeper struct {
	cfg     Config
	current atomic.Pointer[admin.Rollback] // nil without a rollback
	stored  atomic.Pointer[state]          // as this node has last applied it

	mu         sync.Mutex // serializes all changes, with their calls to the database
	endUnsaved bool       // the rollback has ended for this node, but the database does not record that yet
}

// New returns a Keeper. Call Load before the node serves, and then Sync regularly.
func New(cfg Config) *Keeper {
	k := &Keeper{cfg: cfg}
	k.stored.Store(&state{})
	return k
}

// Flags returns the flags and the rollback. It does not block.
func (k *Keeper) Flags() admin.Flags {
	f := k.cfg.Flags()
	return admin.Flags{ActorSystem: f.ActorSystem, RolloutPercent: f.RolloutPercent, Rollback: k.current.Load()}
}

// SetFlags applies a valid change. If it cannot store a change for all nodes, it changes nothing, except for a rollback.
func (k *Keeper) SetFlags(ctx context.Context, c admin.FlagChange) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case c.All.IsZero():
	case c.IsRollback():
		f := dispatch.Flags{RolloutPercent: k.cfg.Flags().RolloutPercent}
		if c.RolloutPercent == nil || *c.RolloutPercent == 0 {
			return k.start(ctx, c.All, f)
		}
		f.RolloutPercent = *c.RolloutPercent
		err := k.start(ctx, c.All, f)
		k.report(k.storeChange(ctx, c)) // the percentage for the time after the rollback
		return err
	default:
		if err := k.storeChange(ctx, c); err != nil {
			return fmt.Errorf("storing the share: %w", err)
		}
	}
	f := k.cfg.Flags()
	if c.ActorSystem != nil {
		f.ActorSystem = *c.ActorSystem
	}
	if c.RolloutPercent != nil {
		f.RolloutPercent = *c.RolloutPercent
	}
	return k.cfg.SetFlags(ctx, f)
}

// storeChange stores the percentage of a change for all nodes, and ends a rollback if the change turns actors on.
func (k *Keeper) storeChange(ctx context.Context, c admin.FlagChange) error {
	on := c.ActorSystem != nil && *c.ActorSystem
	s, err := k.update(ctx, func(s *state) error {
		if on {
			s.Rollback = time.Time{}
		}
		if c.RolloutPercent != nil {
			s.abort("An operator has set the share.")
			if s.Percent != *c.RolloutPercent { // each node stores the same command
				s.setPercent(*c.RolloutPercent)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if on {
		k.adopt(nil)
	}
	k.follow(ctx, s)
	return nil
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

// Load applies the share to a node that is starting. peers are the states of other nodes, which may have a rollback
// that the database lacks. Load fails only if it cannot read the database or start ACTOR_ROLLOUT_PLAN, and may be repeated.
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
	return k.startFirstPlan(ctx)
}

// startFirstPlan starts ACTOR_ROLLOUT_PLAN, unless a plan has ever started or a rollback applies to this node.
func (k *Keeper) startFirstPlan(ctx context.Context) error {
	if r := k.current.Load(); k.cfg.Settings.Plan == "" || !bool(k.cfg.Settings.Enable) || r != nil && !r.Ended {
		return nil
	}
	_, err := k.update(ctx, func(s *state) error {
		if s.plan.State != "" || !s.Rollback.IsZero() && !s.Ended {
			return errUnchanged
		}
		return k.execute(admin.RolloutCommand{Action: "start"}, s)
	})
	if err != nil && !errors.Is(err, errUnchanged) {
		return err
	}
	return k.read(ctx, true)
}

// IsCurrent reports whether Sync has nothing to do, if the database has the versions v. It does not block.
func (k *Keeper) IsCurrent(v persistence.Versions) bool {
	if !k.mu.TryLock() {
		return false
	}
	defer k.mu.Unlock()
	r := k.current.Load()
	return k.stored.Load().SetAt.Equal(v.ShareSetAt) && (r == nil && v.Rollback.IsZero() || r != nil && r.At.Equal(v.Rollback) && !r.Unsaved && !k.endUnsaved)
}

// Sync stores what is unsaved, and applies the stored share.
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

// read applies the stored share. A rollback that this node has not stored yet stays in effect.
func (k *Keeper) read(ctx context.Context, starting bool) error {
	s, err := k.load(ctx)
	switch r := k.current.Load(); {
	case err != nil:
		return err
	case r != nil && r.Unsaved:
	case s.Rollback.IsZero():
		k.adopt(nil)
	default:
		k.apply(ctx, &admin.Rollback{At: s.Rollback.UTC(), Ended: s.Ended}, starting)
	}
	k.follow(ctx, s)
	return nil
}

// follow applies the percentage of s if it is new to this node. Only a plan also turns actors on.
func (k *Keeper) follow(ctx context.Context, s state) {
	old := k.stored.Swap(&s)
	k.logProgress(old.view(), s.view())
	if s.SetAt.Equal(old.SetAt) {
		return
	}
	f, enabled, percent := k.cfg.Flags(), bool(k.cfg.Settings.Enable), cmp.Or(s.Percent, k.cfg.Settings.RolloutPercent)
	if s.SetAt.Before(old.SetAt) || f.ActorSystem && !enabled {
		// The database has lost the latest share, or only a command has turned actors on here.
		f.RolloutPercent = min(f.RolloutPercent, percent)
	} else {
		f.RolloutPercent, f.ActorSystem = percent, f.ActorSystem || enabled && s.plan.isActive() && k.current.Load() == nil
	}
	if s.Percent > 0 {
		k.cfg.Logger.Info("a stored share replaces ACTOR_ROLLOUT_PERCENT: to remove it, run catbirdctl rollout reset", "rollout_percent", s.Percent)
	}
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	k.report(k.cfg.SetFlags(ctx, f))
}

func (k *Keeper) logProgress(old, r admin.Rollout) {
	switch {
	case r.State == old.State && r.Step == old.Step:
	case r.State == admin.RolloutRolledBack:
		k.cfg.Logger.Error("the rollout has turned actors off", "step", r.Step, "reason", r.Reason)
	default:
		k.cfg.Logger.Info("rollout", "state", r.State, "step", r.Step, "reason", r.Reason)
	}
}

// apply turns actors off if r is new to this node. It does so only once for each rollback, so that an operator can
// still try actors on a single node afterwards. If the node is starting with actors off, apply ends r for this node
// instead.
func (k *Keeper) apply(ctx context.Context, r *admin.Rollback, starting bool) {
	if starting && !bool(k.cfg.Settings.Enable) && !r.Ended {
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
		k.cfg.Logger.Warn("cannot read, store or apply the share of the actors", "error", err)
	}
}
