package workload

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
)

// These constants describe the daily user of docs/sizing.md.
const (
	// ConversationsPerUser is the number of conversations that each account is in.
	ConversationsPerUser = 10
	// One account in ConnectedOneIn has the app open.
	ConnectedOneIn = 5
	// MessagesPerDay is how many messages a user sends. At the peak, the rate is PeakFactor times the average.
	MessagesPerDay = 30
	PeakFactor     = 10
)

// These are the sizes of the contents that the chat app encrypts.
const (
	typingBytes = 34
	textBytes   = 523 // a short text
	photoBytes  = 200 << 10
)

// EverydayMix returns what ten daily users do in a day: each opens the app ten times, types three indicators
// for each message, and makes 2.3 commits. It needs Config.Chat.
func EverydayMix() Mix {
	return Mix{SendMessage: 10 * MessagesPerDay, SendEphemeral: 30 * MessagesPerDay, OpenApp: 100, Commit: 19, AddMembers: 2, LeaveConvo: 2}
}

// EverydayAccounts returns new DIDs, each of which will be in ConversationsPerUser conversations.
func EverydayAccounts(conversations, members int) []string {
	return newAccounts(max(2*members+2, conversations*members/ConversationsPerUser))
}

// presence tracks which accounts have the app open. Each opening closes the app that has been open longest.
type presence struct {
	convos map[string]*convo // by id; never changes

	mu   sync.Mutex
	open []*app // oldest first
	away []*account
}

// isEveryday reports whether this is the everyday load, in which most accounts have the app closed.
func (e *Engine) isEveryday() bool { return e.cfg.Mix[OpenApp] > 0 }

// openFirstApps connects the share of the accounts that is online at any time.
func (e *Engine) openFirstApps(ctx context.Context) error {
	p := &e.chat.presence
	p.convos = map[string]*convo{}
	for _, c := range e.convos {
		p.convos[c.ID] = c
		for _, did := range c.Members {
			e.chat.accounts[did].received[c.ID] = c.ledger.position().seq
		}
	}
	err := e.forEachAccount(ctx, func(ctx context.Context, did string) error {
		a := e.chat.accounts[did]
		listed, err := a.as.GetConvos(ctx, pageSize, "")
		for _, view := range listed.Conversations {
			a.noteListed(&view)
			err = cmp.Or(err, a.updateMembers(ctx, a.as, view.ID, view.MembersTag))
		}
		if err != nil {
			return err
		}
		return e.install(ctx, a)
	})
	if err != nil {
		return err
	}
	for i, did := range e.cfg.DIDs {
		a := e.chat.accounts[did]
		if p.away = append(p.away, a); i%backupsOneIn == 0 {
			a.backup = &backup{convos: a.toBackUp()}
		}
	}
	e.chat.begin(ctx)
	if err := e.ChatInEach(ctx); err != nil { // so that the first openings fetch as much as later ones
		return err
	}
	rng := rand.New(rand.NewPCG(e.cfg.Seed, 0))
	for range e.connectedAccounts() {
		var o Operation
		if err := e.step(ctx, func(ctx context.Context) error { e.openApp(ctx, rng, &o); return o.Err }); err != nil {
			return err
		}
	}
	return nil
}

// install sets up an account's device: its app and, if configured, its device key and push subscription.
func (e *Engine) install(ctx context.Context, a *account) error {
	if e.cfg.DeviceKeys {
		if err := e.storeDeviceKey(ctx, a); err != nil {
			return err
		}
	}
	if err := e.installApp(ctx, a); err != nil || e.cfg.PushService == "" {
		return err
	}
	if err := e.subscribeToPush(ctx, a); err != nil {
		return err
	}
	return e.installWorker(ctx, a)
}

// ChatInEach sends one message for each conversation. If a conversation has no member online, its message may go to
// another conversation that has one.
func (e *Engine) ChatInEach(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(min(createConcurrency, e.cfg.Clients))
	for i, c := range e.convos {
		g.Go(func() error {
			return e.step(ctx, func(ctx context.Context) error {
				var o Operation
				e.sendChatMessage(ctx, rand.New(rand.NewPCG(^e.cfg.Seed, uint64(i))), c, &o)
				return o.Err
			})
		})
	}
	return g.Wait()
}

func (e *Engine) connectedAccounts() int { return max(1, len(e.cfg.DIDs)/ConnectedOneIn) }

// openApp opens the app of a random account that is away. It does nothing if every account's app is open, opening or
// closing.
func (e *Engine) openApp(ctx context.Context, rng *rand.Rand, o *Operation) {
	p := &e.chat.presence
	o.Op, o.Convo = OpenApp, ""
	a := p.takeAway(rng)
	if a == nil {
		return
	}
	o.DID = a.as.DID()
	opened, err := e.startApp(ctx, rng, a)
	if o.Err = err; err != nil {
		p.putAway(a)
		return
	}
	a.app.Store(opened)
	if oldest := p.rotate(opened, e.connectedAccounts()); oldest != nil {
		oldest.account.app.Store(nil)
		e.chat.subscribers.Go(func() {
			e.leaveApp(oldest)
			p.putAway(oldest.account)
		})
	}
}

func (p *presence) takeAway(rng *rand.Rand) *account {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.away) == 0 {
		return nil
	}
	i, last := rng.IntN(len(p.away)), len(p.away)-1
	a := p.away[i]
	p.away[i], p.away = p.away[last], p.away[:last]
	return a
}

func (p *presence) putAway(a *account) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.away = append(p.away, a)
}

// rotate adds an open app, and returns the one that must close, or nil.
func (p *presence) rotate(opened *app, limit int) (oldest *app) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open = append(p.open, opened); len(p.open) > limit {
		oldest = p.open[0]
		p.open = slices.Delete(p.open, 0, 1)
	}
	return oldest
}

// acquireWriter returns the member that writes next, and its conversation. In the everyday load, it looks for a member
// who is online, first in c and then in other conversations. The caller must release the member.
func (e *Engine) acquireWriter(rng *rand.Rand, c *convo) (*convo, *member) {
	const attempts = 20 // nine of ten conversations have a member who is online
	for i := 0; i < attempts && e.isEveryday(); i++ {
		if m := c.acquireIf(rng, func(did string) bool { return e.chat.accounts[did].app.Load() != nil }); m != nil {
			return c, m
		}
		c = e.convos[rng.IntN(len(e.convos))]
	}
	return c, c.acquire(rng, false)
}

// sendTyping sends a typing indicator. It uses the subscription if that accepts calls, and HTTP otherwise.
func (e *Engine) sendTyping(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) {
	c, m := e.acquireWriter(rng, c)
	defer c.release(m)
	o.Convo, o.DID = c.ID, m.did
	payload := randomPayload(rng, typingBytes)
	if conn := e.subscription(m.did); conn == nil || conn.SendEphemeral(c.ID, payload) != nil {
		o.Err = e.as(m.did).SendEphemeral(ctx, c.ID, payload)
	}
}

// openAppOf returns the open app of an account, or nil.
func (e *Engine) openAppOf(did string) *app {
	if e.chat == nil {
		return nil
	}
	return e.chat.accounts[did].app.Load()
}

// as returns the caller of an account's open app. If the app is closed, it returns a caller of the engine's client.
func (e *Engine) as(did string) *catbird.Caller {
	if a := e.openAppOf(did); a != nil {
		return a.as
	}
	return e.client.As(did)
}

// subscription returns the connection over which an account sends calls, or nil.
func (e *Engine) subscription(did string) *catbird.Events {
	if a := e.openAppOf(did); a != nil {
		return a.conn
	}
	if e.cfg.Subscription != nil {
		return e.cfg.Subscription(did)
	}
	return nil
}

// Subscriptions returns how many connections are open at the peak, when daily users send messagesPerSecond.
func Subscriptions(messagesPerSecond float64) int {
	return int(messagesPerSecond * (24 * time.Hour).Seconds() / (MessagesPerDay * PeakFactor * ConnectedOneIn))
}
