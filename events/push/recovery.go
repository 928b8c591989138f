package push

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"catbird/internal/ctxwait"
	"catbird/persistence"
)

const (
	// storeDelay is how long it may take from a message's time until the Notifier learns of it. It
	// exceeds the store's timeouts for a write.
	storeDelay = 10 * time.Second
	// maxAge keeps a mark that was left long ago from causing a flood.
	maxAge    = 24 * time.Hour
	scanBatch = 200 // conversations in one query
)

// Recovery keeps notifications from being lost with their node. It regularly saves a mark: the time
// before which its Notifiers have reported everything. It also takes the marks that other nodes have
// abandoned, and passes the messages and invitations since then to the Notifiers.
//
// The database does not record which node stored a message. So Recovery passes on the messages of
// all nodes, and some notifications are sent twice.
type Recovery struct {
	notifiers []*Notifier
	store     persistence.PushMarks
	ttl       time.Duration
	log       *slog.Logger
	started   time.Time
	cancel    context.CancelFunc
	running   sync.WaitGroup

	mu       sync.Mutex    // held during calls to the store
	current  func() string // nil until Begin
	session  string        // whose row has the mark
	obsolete []string      // sessions whose marks this node's mark includes
	scan     scan
}

// scan is a pass over all conversations. since is zero if there is none.
type scan struct {
	since time.Time
	after string
}

// StartRecovery returns a Recovery for one or more Notifiers, which waits for Begin. Other nodes take over if
// it has not saved its mark for ttl. The caller must call its Stop instead of theirs.
func StartRecovery(store persistence.PushMarks, ttl time.Duration, notifiers ...*Notifier) *Recovery {
	ctx, cancel := context.WithCancel(context.Background())
	r := &Recovery{notifiers: notifiers, store: store, ttl: ttl, log: notifiers[0].cfg.Logger, started: time.Now(), cancel: cancel}
	r.running.Go(func() { r.run(ctx) })
	return r
}

// Add passes a stored message to all Notifiers; see [Notifier.Add].
func (r *Recovery) Add(convo, sender string, seq int64, at time.Time) {
	for _, n := range r.notifiers {
		n.Add(convo, sender, seq, at)
	}
}

// AddInvitation is like Add for the invitations that were stored with the time at.
func (r *Recovery) AddInvitation(convo string, at time.Time) { r.Add(convo, "", 0, at) }

// Begin makes one attempt to save the first mark. session returns the ID of the node's session, or
// "" while it has none.
func (r *Recovery) Begin(ctx context.Context, session func() string) {
	r.mu.Lock()
	r.current = session
	r.mu.Unlock()
	r.step(ctx, r.save)
}

// Stop stops the Notifiers. If that leaves anything unreported, the mark stays for another node.
func (r *Recovery) Stop(ctx context.Context) {
	var stopping sync.WaitGroup
	for _, n := range r.notifiers {
		stopping.Go(func() { n.Stop(ctx) })
	}
	stopping.Wait() // meanwhile, run keeps the mark from expiring
	r.cancel()
	r.running.Wait()
	r.step(ctx, func(ctx context.Context) error {
		if r.session == "" || !r.unreportedSince().IsZero() {
			return r.save(ctx)
		}
		r.obsolete = append(r.obsolete, r.session)
		return r.deleteObsolete(ctx)
	})
}

func (r *Recovery) run(ctx context.Context) {
	for ctx.Err() == nil {
		next := time.Now().Add(r.ttl / 3)
		more := r.step(ctx, r.renew)
		for more && time.Now().Before(next) && r.canScan() {
			more = r.step(ctx, r.scanPage)
		}
		ctxwait.Sleep(ctx, time.Until(next))
	}
}

// step runs f under the lock, and reports whether it succeeded.
func (r *Recovery) step(ctx context.Context, f func(context.Context) error) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ctx.Err() != nil {
		return false
	}
	limited, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := f(limited)
	if err != nil && ctx.Err() == nil {
		r.log.Warn("recovery of push notifications delayed", "error", err)
	}
	return err == nil
}

// renew saves the mark and takes abandoned ones. The next save includes and deletes them.
func (r *Recovery) renew(ctx context.Context) error {
	if err := r.save(ctx); err != nil || r.session == "" {
		return err
	}
	marks, err := r.store.TakePushMarks(ctx, r.ttl)
	if err != nil || len(marks) == 0 {
		return err
	}
	for _, m := range marks {
		r.log.Info("taking over push notifications", "session", m.Session, "since", m.Since)
		r.scan = scan{since: earliest(r.scan.since, latest(m.Since, time.Now().Add(-maxAge)))}
		if m.Session != r.session {
			r.obsolete = append(r.obsolete, m.Session)
		}
	}
	return r.save(ctx)
}

// save stores the mark in the node's newest session, and then deletes the marks that it includes.
func (r *Recovery) save(ctx context.Context) error {
	if r.current == nil {
		return nil
	}
	if id := r.current(); id != "" && id != r.session {
		if r.session != "" {
			r.obsolete = append(r.obsolete, r.session)
		}
		r.session = id
	}
	if r.session == "" {
		return nil
	}
	inFlight := latest(r.started, time.Now().Add(-storeDelay))
	mark := persistence.PushMark{Session: r.session, Since: earliest(inFlight, r.unreportedSince())}
	if err := r.store.SavePushMark(ctx, mark, r.ttl); err != nil {
		return err
	}
	return r.deleteObsolete(ctx)
}

func (r *Recovery) deleteObsolete(ctx context.Context) error {
	for ; len(r.obsolete) > 0; r.obsolete = r.obsolete[1:] {
		if err := r.store.DeletePushMark(ctx, r.obsolete[0]); err != nil {
			return err
		}
	}
	return nil
}

// unreportedSince returns the zero time if nothing is left to report.
func (r *Recovery) unreportedSince() time.Time {
	since := r.scan.since
	for _, n := range r.notifiers {
		since = earliest(since, n.unreportedSince())
	}
	return since
}

// canScan reports whether there is a scan, and the Notifiers have room for it besides new messages.
func (r *Recovery) canScan() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.scan.since.IsZero() && !slices.ContainsFunc(r.notifiers, func(n *Notifier) bool { return n.waitingConvos() >= maxConvos/2 })
}

func (r *Recovery) scanPage(ctx context.Context) error {
	if invitations := r.notifiers[0].cfg.Invitations; invitations != nil && r.scan.after == "" {
		windows, err := invitations.RecentInvitations(ctx, r.scan.since, maxConvos/4)
		if err != nil {
			return err
		}
		for _, w := range windows {
			r.AddInvitation(w.Convo, w.Since)
			r.AddInvitation(w.Convo, w.Until)
		}
	}
	found, next, err := r.store.RecentMessages(ctx, r.scan.since, r.scan.after, scanBatch)
	if err != nil {
		return err
	}
	for _, m := range found {
		r.AddInvitation(m.Convo, r.scan.since) // an earlier message may be the first of an invitee
		r.Add(m.Convo, m.Sender, m.Seq, m.At)
	}
	if r.scan.after = next; next == "" {
		r.scan = scan{}
	}
	return nil
}

// earliest returns the earlier time. The zero time stands for none.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
