package events

import (
	"context"
	"maps"
	"slices"
	"time"

	"catbird/persistence"
)

const (
	// readBatch is how many accounts one query reads.
	readBatch = 200
	// compareInterval is the time between two comparisons with the database. Comparisons detect
	// writes by the legacy server and unreported losses.
	compareInterval = 5 * time.Minute
	// minCompareInterval limits comparisons after losses.
	minCompareInterval = time.Second
	// pollInterval is the time between two comparisons while this node or another one cannot use the channels.
	pollInterval = 5 * time.Second
	// pollRest lengthens that time to a multiple of what a comparison takes, to spare the database.
	pollRest = 20
	// readTimeout limits one query.
	readTimeout = 5 * time.Second
)

// tasks is the pending work of reconcileLoop. Hub.mu guards it.
type tasks struct {
	subscribing []pendingSubscription
	joins       []joinEvent
	behind      []*convo        // with a scheduled check
	unused      []string        // conversations that may no longer have subscribers
	left        []string        // accounts that may no longer have subscriptions
	convos      map[string]bool // to compare with the database
	compareAll  bool
}

type pendingSubscription struct {
	s          *Subscription
	registered chan error // has a buffer of 1
}

// joinEvent records that an account was added to a conversation.
type joinEvent struct {
	did, convo string
	kind       Kind // Convo or Welcome; "" if the join is unconfirmed
}

func (t *tasks) compare(c *convo) {
	if t.convos == nil {
		t.convos = map[string]bool{}
	}
	t.convos[c.id] = true
}

// reconcileLoop joins and leaves channels, and reads memberships. A single goroutine does this, so
// that memberships are applied in the order in which they were read.
func (h *Hub) reconcileLoop(ctx context.Context) {
	periodic := time.NewTicker(compareInterval)
	defer periodic.Stop()
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	var compared time.Time // when all subscriptions were last compared
	for {
		t, wait := h.takeTasks(time.Since(compared) >= minCompareInterval)
		h.register(ctx, t.subscribing)
		h.leaveUnused(ctx, t.left, t.unused) // after register, because a new subscription may already be closed
		h.applyJoins(ctx, t.joins)
		h.compareConvos(ctx, slices.Collect(maps.Keys(t.convos)), false)
		if t.compareAll {
			compared = time.Now()
			h.compareAccounts(ctx)
			poll.Reset(min(max(pollInterval, pollRest*time.Since(compared)), compareInterval))
		}
		if len(t.behind) > 0 {
			convos := make([]string, len(t.behind))
			for i, c := range t.behind {
				convos[i] = c.id
			}
			h.compareConvos(ctx, convos, true)
		}
		timer := time.NewTimer(wait)
		select {
		case <-ctx.Done():
			timer.Stop()
			return
		case <-h.wake:
		case <-timer.C:
		case <-periodic.C:
			h.compareAll()
		case <-poll.C:
			if h.pollDue.Swap(false) || h.cfg.Channels != nil && !h.cfg.Channels.Up() {
				h.compareAll()
			}
		}
		timer.Stop()
	}
}

// CutOff reports whether this node's notifications fail to reach the channels. The other nodes must then call Poll.
func (h *Hub) CutOff() bool { return h.publisher.failing.Load() }

// Poll schedules a comparison with the database, at the pace of a hub that cannot reach the channels. It never blocks.
func (h *Hub) Poll() { h.pollDue.Store(true) }

// takeTasks returns what to do now, and how long to wait for the next task that is not due
// yet.
func (h *Hub) takeTasks(compareAll bool) (t tasks, wait time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t, wait = h.tasks, compareInterval
	h.tasks = tasks{}
	if t.compareAll && !compareAll {
		t.compareAll, h.tasks.compareAll, wait = false, true, minCompareInterval
	}
	now := time.Now()
	t.behind = slices.DeleteFunc(t.behind, func(c *convo) bool {
		switch {
		case !c.isBehind(): // the notifications have arrived
			c.due = time.Time{}
			return true
		case c.due.After(now):
			h.tasks.behind = append(h.tasks.behind, c)
			wait = min(wait, c.due.Sub(now))
			return true
		default:
			c.due, c.memberMissing = time.Time{}, false
			return false
		}
	})
	return t, wait
}

// leaveUnused leaves the channels that no subscription needs anymore.
func (h *Hub) leaveUnused(ctx context.Context, accounts, convos []string) {
	var channels []string
	h.mu.Lock()
	for _, did := range accounts {
		if len(h.accounts[did]) == 0 {
			delete(h.accounts, did)
			channels = append(channels, accountChannel(did))
		}
	}
	for _, id := range convos {
		if c := h.convos[id]; c != nil && len(c.members) == 0 {
			delete(h.convos, id)
			channels = append(channels, convoChannel(id))
		}
	}
	h.mu.Unlock()
	if h.cfg.Channels != nil && len(channels) > 0 {
		h.cfg.Channels.Leave(ctx, channels)
	}
}

// join joins channels. The hub receives everything that is published afterward.
func (h *Hub) join(ctx context.Context, channels []string) error {
	if h.cfg.Channels == nil {
		return nil
	}
	return h.cfg.Channels.Join(ctx, channels)
}

// register completes new subscriptions.
func (h *Hub) register(ctx context.Context, all []pendingSubscription) {
	for batch := range slices.Chunk(all, readBatch) {
		dids, channels := make([]string, len(batch)), make([]string, len(batch))
		for i, one := range batch {
			dids[i], channels[i] = one.s.did, accountChannel(one.s.did)
		}
		err := h.join(ctx, channels)
		if err == nil {
			err = h.reconcile(ctx, reconciliation{dids: dids})
		}
		h.mu.Lock()
		for _, one := range batch {
			one.s.registered = err == nil
			one.registered <- err
		}
		h.mu.Unlock()
	}
}

// applyJoins adds the subscriptions of accounts to the conversations that they have joined.
func (h *Hub) applyJoins(ctx context.Context, all []joinEvent) {
	for batch := range slices.Chunk(all, readBatch) {
		r := reconciliation{convos: []string{}, added: map[joinEvent]bool{}}
		for _, j := range batch {
			r.dids, r.convos = append(r.dids, j.did), append(r.convos, j.convo)
			r.added[j] = true
		}
		h.compareAllOnError(h.reconcile(ctx, r))
	}
}

// compareConvos compares the subscriptions to some conversations with the database. If final is
// set, notifications that have not arrived yet count as lost.
func (h *Hub) compareConvos(ctx context.Context, convos []string, final bool) {
	for batch := range slices.Chunk(convos, readBatch) {
		dids := map[string]bool{}
		h.mu.Lock()
		for _, id := range batch {
			if c := h.convos[id]; c != nil {
				for _, m := range c.members {
					dids[m.s.did] = true
				}
			}
		}
		h.mu.Unlock()
		if len(dids) > 0 {
			h.compareAllOnError(h.reconcile(ctx, reconciliation{dids: slices.Collect(maps.Keys(dids)), convos: batch, final: final}))
		}
	}
}

// compareAccounts compares all subscriptions with the database.
func (h *Hub) compareAccounts(ctx context.Context) {
	h.mu.Lock()
	dids := slices.Collect(maps.Keys(h.accounts))
	h.mu.Unlock()
	h.metrics.comparisons.Inc()
	for batch := range slices.Chunk(dids, readBatch) {
		if err := h.reconcile(ctx, reconciliation{dids: batch}); err != nil {
			h.compareAllOnError(err)
			return
		}
	}
}

// compareAllOnError schedules a full comparison if err is not nil.
func (h *Hub) compareAllOnError(err error) {
	if err != nil {
		h.log.Warn("subscriptions not compared with the database", "error", err)
		h.compareAll()
	}
}

// reconciliation is one comparison of subscriptions with the database.
type reconciliation struct {
	dids   []string
	convos []string // nil means all conversations
	final  bool     // notifications that have not arrived by now are lost
	added  map[joinEvent]bool
}

// reconcile reads memberships and corrects the subscriptions. Before it adds a subscription to a
// conversation that has no subscribers on this node, it joins the channel and reads again.
func (h *Hub) reconcile(ctx context.Context, r reconciliation) error {
	var created []string
	for {
		database := h.publisher.database.Load()
		limited, cancel := context.WithTimeout(ctx, readTimeout)
		found, err := h.cfg.Store.Memberships(limited, r.dids, r.convos)
		cancel()
		if err != nil {
			h.mu.Lock()
			h.tasks.unused = append(h.tasks.unused, created...)
			h.mu.Unlock()
			return err
		}
		var channels []string
		h.mu.Lock()
		if database != h.publisher.database.Load() { // found may come from the former database
			h.mu.Unlock()
			continue
		}
		for i := range found {
			if id := found[i].Convo; h.convos[id] == nil && !found[i].Ended {
				h.convos[id] = &convo{id: id, rev: -1}
				created, channels = append(created, id), append(channels, convoChannel(id))
			}
		}
		if len(channels) == 0 {
			h.apply(r, found)
			h.tasks.unused = append(h.tasks.unused, created...) // the account may have left in the meantime
			h.mu.Unlock()
			return nil
		}
		h.mu.Unlock()
		if err := h.join(ctx, channels); err != nil { // the hub is stopping
			return err
		}
	}
}

// apply corrects subscriptions after memberships were read.
func (h *Hub) apply(r reconciliation, found []persistence.Membership) {
	convos := map[string]bool{}
	for _, id := range r.convos {
		convos[id] = true
	}
	type key struct{ did, convo string }
	read := make(map[key]*persistence.Membership, len(found))
	for i := range found {
		read[key{found[i].DID, found[i].Convo}] = &found[i]
		h.add(r, &found[i])
	}
	for _, did := range r.dids {
		for _, s := range h.accounts[did] {
			for c := range s.convos {
				if m := read[key{did, c.id}]; (r.convos == nil || convos[c.id]) && (m == nil || m.Ended) {
					h.removeFormer(r, c, s, m)
				}
			}
		}
	}
	for i := range found {
		if !found[i].Ended {
			h.catchUp(r, &found[i])
		}
	}
}

// removeFormer handles a subscriber who is no longer a member. m may be nil.
func (h *Hub) removeFormer(r reconciliation, c *convo, s *Subscription, m *persistence.Membership) {
	if !r.final { // the notification with the removing commit may be on its way
		c.memberMissing = true
		h.expect(c, 0, 0)
		return
	}
	h.remove(c, s)
	s.put(h.encode(Event{Kind: Convo, Convo: c.id}))
	if m != nil && m.Seq > c.seq {
		s.put(h.encode(Event{Kind: Changed, Convo: c.id, Epoch: m.Epoch, Seq: m.Seq}))
	}
}

// announce sends an event to the subscribers of a conversation. Subscribers who have not accepted
// the conversation receive only Convo events.
func (h *Hub) announce(c *convo, e Event) {
	if len(c.members) == 0 {
		return
	}
	encoded := h.encode(e)
	for _, m := range c.members {
		if e.Kind == Convo || m.s.convos[c] == accepted {
			m.s.put(encoded)
		}
	}
}

// add adds the subscriptions of an account to a conversation, and announces what was stored
// before.
func (h *Hub) add(r reconciliation, m *persistence.Membership) {
	c := h.convos[m.Convo]
	kind := Convo
	if r.added[joinEvent{m.DID, m.Convo, Welcome}] {
		kind = Welcome
	}
	notified := r.added[joinEvent{m.DID, m.Convo, kind}]
	for _, s := range h.accounts[m.DID] {
		if s.convos[c] == invited && !m.Invited && !m.Ended {
			h.accept(c, s, c.epoch, c.seq)
		}
		stored := Event{Kind: Changed, Convo: m.Convo, Epoch: m.Epoch, Seq: m.Seq}
		if s.convos[c] == accepted && m.Invited && r.final && m.Rev > c.rev { // the account may have left and been added again
			s.convos[c] = invited
		}
		switch subscribed := s.convos[c] != 0; {
		case subscribed && kind == Welcome:
			stored.Seq = 0
		case subscribed, m.Ended && !notified:
			continue
		case m.Ended: // added and removed in quick succession
		case c.leftRev > m.Rev: // the account may have left after the read
			h.tasks.joins = append(h.tasks.joins, joinEvent{m.DID, m.Convo, kind})
			h.signal()
			return
		default:
			c.members = append(c.members, membership{s, m.Rev, m.Epoch, m.Seq})
			if s.convos[c] = accepted; m.Invited {
				s.convos[c] = invited
			}
			if m.Invited && c.rev > m.Rev { // the account may have sent a message after the read
				h.tasks.joins = append(h.tasks.joins, joinEvent{did: m.DID, convo: m.Convo})
				h.signal()
			}
			stored.Epoch, stored.Seq = max(m.Epoch, c.epoch), max(m.Seq, c.seq)
		}
		if !s.registered { // the client lists its conversations after Ready
			continue
		}
		s.put(h.encode(Event{Kind: kind, Convo: m.Convo}))
		if stored.Seq > 0 && !m.Invited {
			s.put(h.encode(stored))
		}
	}
}

// catchUp compares what the subscribers of a conversation have received with what was read.
func (h *Hub) catchUp(r reconciliation, m *persistence.Membership) {
	c := h.convos[m.Convo]
	switch {
	case c.rev < 0: // the first read of this conversation
		c.advance(m.Rev, m.Seq, m.Epoch)
	case m.Rev <= c.rev && m.Seq <= c.seq:
		return
	case r.final:
		h.metrics.gaps.Inc()
		if m.Rev > c.rev { // members may have changed
			h.announce(c, Event{Kind: Convo, Convo: c.id})
		}
		if m.Seq > c.seq {
			h.announce(c, Event{Kind: Changed, Convo: c.id, Epoch: m.Epoch, Seq: m.Seq})
		}
		c.advance(m.Rev, m.Seq, m.Epoch)
	default: // the notifications may be on their way
		h.expect(c, m.Rev, m.Seq)
		return
	}
	h.deliverEarly(c)
}
