package decisions

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"catbird/persistence"
)

const (
	// rereadInterval is how soon a node notices that somebody else has changed or deleted a record.
	rereadInterval = 10 * time.Minute
	// volatileInterval is the same for Redis, which is emptied more often.
	volatileInterval = 15 * time.Second
	// maxErasing is the number of unfinished erasures whose accounts are locked out.
	maxErasing = 100_000
)

// Config configures a [Keeper]. Store, Changed and Logger are required.
type Config struct {
	Store  Store
	Places []Place
	// Tenure names the database at its address. A backup from that address has the same tenure there, and a database
	// that is new to the address has another. It is nil if the database is embedded.
	Tenure func(context.Context) (string, error)
	// Embedded is true if the database is in DATA_DIR, where it restarts with every node.
	Embedded bool
	// Optional is true if the node needs no place, as in a cluster for development.
	Optional bool
	// Changed is called when the decisions of the database have changed. It must not block.
	Changed func()
	// Excluded reports whether the node's cluster uses another database. The Keeper then reads and changes nothing.
	Excluded func() bool
	Logger   *slog.Logger
}

// Keeper keeps the database and the records in agreement. Every node runs one. It is safe for concurrent use.
type Keeper struct {
	cfg    Config
	places []*place

	comparing semaphore // held during Compare, which alone uses these fields
	version   persistence.DecisionsVersion
	location  persistence.Location         // of the database, when version was read
	erasing   []string                     // the accounts whose erasure is unfinished
	erasingAt persistence.DecisionsVersion // when that was read; every new erasure changes the version

	mu       sync.Mutex
	tenure   string // own and brought belong to it
	stored   Set    // what the database lists; it is replaced, never changed
	own      Set    // all decisions of own places, and those that the database has gained since the start
	brought  Set    // see [broughtName]
	revision int    // rises when own or stored changes
	settled  bool
	locked   persistence.Locks
	failure  error // of repeating a decision
}

// place is a [Place] and what the Keeper knows about it. The Keeper's lock guards the fields.
type place struct {
	Place
	syncing   semaphore
	revision  int // of the Keeper, when the place was last in agreement
	synced    time.Time
	loaded    bool // the latest exchange has read the place, and compared it with the database
	volatile  bool // a restart of the place loses the record
	behind    bool // it lacked decisions, and was not own
	saved     Set  // its content after the latest exchange
	foreign   Set  // its content, while it is not own
	unapplied int
	failure   error
}

type semaphore chan struct{}

func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (s semaphore) release() { <-s }

// New returns a Keeper. Call Sync before the node serves.
func New(cfg Config) *Keeper {
	k := &Keeper{cfg: cfg, comparing: make(semaphore, 1), own: Set{}, brought: Set{}}
	for _, p := range cfg.Places {
		k.places = append(k.places, &place{Place: p, syncing: make(semaphore, 1)})
	}
	return k
}

// Compare gives the database the own decisions that it has lost. It returns the accounts that must be locked out
// because the database still lacks their ban or erasure, or has not finished their erasure. It uses no place,
// so a slow one does not delay it.
func (k *Keeper) Compare(ctx context.Context) (locked persistence.Locks, err error) {
	if err := k.comparing.acquire(ctx); err != nil {
		return nil, err
	}
	defer k.comparing.release()
	if k.excluded() {
		k.mu.Lock()
		defer k.mu.Unlock()
		return k.lockedOut(), nil
	}
	if err := k.readDatabase(ctx); err != nil {
		return nil, err
	}
	k.mu.Lock()
	settled := k.settled
	k.settled = true
	k.mu.Unlock()
	if !settled {
		err = k.settle(ctx)
	}
	if err == nil { // last, so that it includes each erasure that is no longer missing
		err = k.readErasing(ctx)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.settled = k.settled && err == nil && k.failure == nil
	return k.lockedOut(), err
}

// lockedOut returns the result of Compare. The caller holds comparing and the lock.
func (k *Keeper) lockedOut() persistence.Locks {
	if len(k.erasing) == 0 {
		return k.locked
	}
	all := persistence.Locks{}
	maps.Copy(all, k.locked)
	for _, account := range k.erasing {
		all.Add(account, persistence.ActionErase)
	}
	return all
}

func (k *Keeper) readErasing(ctx context.Context) error {
	if k.erasingAt == k.version && len(k.erasing) == 0 {
		return nil
	}
	accounts, err := k.cfg.Store.ErasingAccounts(ctx, maxErasing)
	if err == nil {
		k.erasing, k.erasingAt = accounts, k.version
	}
	return err
}

func (k *Keeper) excluded() bool { return k.cfg.Excluded != nil && k.cfg.Excluded() }

// settle repeats the lost decisions, and locks out the accounts of those that it may not or cannot repeat.
func (k *Keeper) settle(ctx context.Context) error {
	k.mu.Lock()
	stored, own := k.stored, k.own.Without(k.stored)
	k.mu.Unlock()
	pending, err := own.lost(ctx, k.cfg.Store, stored)
	if err != nil {
		return err
	}
	failure := k.repeat(ctx, pending)
	if err := k.readDatabase(ctx); err != nil {
		return err
	}
	for _, p := range k.places {
		k.mu.Lock()
		foreign, listed := p.foreign, k.stored
		k.mu.Unlock()
		lost, err := foreign.lost(ctx, k.cfg.Store, listed)
		if err != nil {
			return err
		}
		pending.Merge(lost)
		k.setUnapplied(p, len(lost))
	}
	locked := persistence.Locks{}
	for _, d := range pending {
		locked.Add(d.Account, d.Action)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if failure != nil && k.failure == nil {
		k.cfg.Logger.Error("cannot repeat the bans and erasures that the database has lost", "error", failure)
	}
	k.locked, k.failure = locked, failure
	return nil
}

// repeat carries out decisions, and removes them from the set.
func (k *Keeper) repeat(ctx context.Context, lost Set) error {
	n := len(lost)
	for key, d := range lost {
		if err := k.cfg.Store.ApplyDecision(ctx, d); err != nil {
			return err
		}
		delete(lost, key)
	}
	if n > 0 {
		k.cfg.Logger.Warn("repeated the bans and erasures that the database had lost", "decisions", n)
	}
	return nil
}

func (k *Keeper) setUnapplied(p *place, n int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if n > 0 && n != p.unapplied {
		k.cfg.Logger.Error("the database lacks bans or erasures of a record that is not its own", "record", p.Name, "decisions", n, "remedy", p.Remedy)
	}
	p.unapplied = n
}

// IsCurrent reports whether Compare would change nothing and lock nobody out, if the database has this version.
func (k *Keeper) IsCurrent(ctx context.Context, version persistence.DecisionsVersion) bool {
	select {
	case k.comparing <- struct{}{}:
	default:
		return false
	}
	k.mu.Lock()
	current, location := k.version == version && k.settled && len(k.lockedOut()) == 0, k.location
	k.mu.Unlock()
	k.comparing.release()
	if !current || k.cfg.Embedded {
		return current
	}
	at, err := k.cfg.Store.Locate(ctx) // a copy of the database has the same version
	return err == nil && at == location
}

// Sync brings all places and the database into agreement, for at most limit. [Keeper.Problems] has its failures.
func (k *Keeper) Sync(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_ = Group{k, k.places}.Sync(ctx)
}

// Group is some places of a Keeper, which are synced together.
type Group struct {
	keeper *Keeper
	places []*place
}

// Group returns the places in the bucket, or the others, so that a slow bucket does not delay those.
func (k *Keeper) Group(inBucket bool) Group {
	return Group{k, slices.DeleteFunc(slices.Clone(k.places), func(p *place) bool { return p.inBucket != inBucket })}
}

// IsEmpty reports whether the group has no place.
func (g Group) IsEmpty() bool { return len(g.places) == 0 }

// IsDue reports whether Sync has work to do, as of the latest [Keeper.Compare].
func (g Group) IsDue() bool {
	return !g.keeper.excluded() && slices.ContainsFunc(g.places, g.keeper.isDue)
}

// Sync brings the places and the database into agreement.
func (g Group) Sync(ctx context.Context) error {
	var running errgroup.Group
	for _, p := range g.places {
		running.Go(func() error { return g.keeper.sync(ctx, p) })
	}
	return running.Wait()
}

func (k *Keeper) sync(ctx context.Context, p *place) error {
	if k.excluded() {
		return nil
	}
	if err := p.syncing.acquire(ctx); err != nil {
		return err
	}
	defer p.syncing.release()
	if _, err := k.Compare(ctx); err != nil || !k.isDue(p) {
		return err
	}
	revision, err := k.exchange(ctx, p)
	if err == nil && p.Own() {
		err = k.saveBrought(ctx, p)
	}
	if err == nil {
		err = k.checkDurable(ctx, p)
	}
	k.saveLocation(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	if errors.Is(ctx.Err(), context.Canceled) { // unlike a timeout, this is no failure of the place
		return err
	}
	if err != nil && p.failure == nil {
		k.cfg.Logger.Error("cannot keep the record of bans and erasures", "record", p.Name, "error", err)
	}
	p.revision, p.synced, p.failure = revision, time.Now(), err
	return err
}

func (k *Keeper) isDue(p *place) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	interval := rereadInterval
	if p.durable != nil {
		interval = volatileInterval
	}
	return p.revision != k.revision || p.failure != nil || p.unapplied > 0 || time.Since(p.synced) > interval || p.Own() != (p.foreign == nil)
}

// exchange reads a place, and adds what it lacks. A record that cannot be read is never replaced. If two nodes write
// at once, the one with fewer decisions finds the others in the database, and writes again.
func (k *Keeper) exchange(ctx context.Context, p *place) (revision int, err error) {
	content, tenure := Set{}, k.currentTenure()
	at := p.during(tenure)
	err = at.Read(ctx, content)
	own := p.Own()
	k.mu.Lock()
	if k.tenure != tenure {
		k.mu.Unlock()
		return -1, err
	}
	if err != nil {
		content.Merge(p.foreign)
	}
	p.loaded = false
	if p.foreign = content; own {
		p.foreign = nil
		if len(content.Without(k.own)) > 0 {
			k.own.Merge(content)
			k.revision++
		}
	}
	k.settled = false
	k.mu.Unlock()
	if _, failure := k.Compare(ctx); failure != nil {
		return -1, err // the next round tries again
	}
	k.mu.Lock()
	if k.tenure != tenure {
		k.mu.Unlock()
		return -1, err
	}
	all, revision := maps.Clone(k.own), k.revision
	lacking := len(all.Without(content)) > 0
	p.loaded, p.saved, p.behind = err == nil, content, lacking && !own
	k.mu.Unlock()
	if err != nil || !own || !lacking {
		return revision, err
	}
	record, err := all.Encode()
	if err == nil {
		err = at.Write(ctx, record)
	}
	if err == nil {
		k.mu.Lock()
		p.saved = all
		k.mu.Unlock()
	}
	return revision, err
}
