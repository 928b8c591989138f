package workload

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	catbird "catbird/clients/go"
)

// appConcurrency is how many requests the TypeScript client makes at once in the background.
const appConcurrency = 4

// app is the chat app of an account from its start until it is closed. It has its own session and subscription.
type app struct {
	session
	account *account
	conn    *catbird.Events // nil until the app has subscribed
	reader  sync.WaitGroup

	mu      sync.Mutex
	closing bool
	work    sync.WaitGroup // the requests that run in the background
}

// startApp opens the app of an account, with new connections.
func (e *Engine) startApp(ctx context.Context, rng *rand.Rand, a *account) (*app, error) {
	s, err := e.appSession(rng, a)
	if err != nil {
		return nil, err
	}
	p := &app{account: a, session: s}
	if err := e.requestOpening(ctx, p); err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

// requestOpening makes the requests with which the chat app starts, and fetches what the account has missed.
func (e *Engine) requestOpening(ctx context.Context, p *app) error {
	if err := e.connectApp(ctx, p); err != nil {
		return err
	}
	return e.fetchUpdates(ctx, p)
}

// connectApp subscribes, and handles events until the app or the engine is closed.
func (e *Engine) connectApp(ctx context.Context, p *app) (err error) {
	for range min(len(e.cfg.BaseURLs), cmp.Or(e.cfg.Attempts, catbird.DefaultAttempts)) { // each attempt takes the next node
		if p.conn, err = p.as.OpenEvents(ctx, catbird.WithHeartbeat, catbird.WithCalls); err == nil {
			break
		}
	}
	if err != nil {
		return err
	}
	if _, err := p.conn.Next(); err != nil {
		return fmt.Errorf("wait for the subscription: %w", err)
	}
	p.reader.Add(1)
	e.chat.subscribers.Go(func() {
		defer p.reader.Done()
		defer context.AfterFunc(e.chat.lasting, p.conn.Close)()
		for event, err := p.conn.Next(); err == nil; event, err = p.conn.Next() {
			e.receiveInApp(p, &event)
		}
	})
	return nil
}

func (e *Engine) receiveInApp(p *app, event *catbird.Event) {
	switch m := event.Message; {
	case event.Kind == catbird.EventConvo:
		e.inBackground(p, func(ctx context.Context) {
			_ = p.account.updateMembers(ctx, p.as, event.ConvoID, "") // refused if the event has removed the account
		})
	case event.Kind == catbird.EventMessage && m.Ciphertext != nil:
		p.account.noteEntry(event.ConvoID, m.Seq, m.CreatedAt)
		e.noteMessage(p.account, event)
		if m.MessageType != commitRow {
			e.markInApp(p, event.ConvoID, m.Seq)
		}
	}
}

// fetchMissed reads a conversation's log to its end, starting with page unless that is nil. The user then opens the
// conversation, which marks it as read and checks its members.
func (e *Engine) fetchMissed(ctx context.Context, p *app, c *convo, since int64, tag string, page *receivedPage) (err error) {
	m := c.acquireMember(p.as.DID())
	if m == nil { // the account is joining or leaving
		return nil
	}
	defer c.release(m)
	for ; ; page = nil {
		if page == nil {
			page = &receivedPage{since: since, before: c.ledger.position()}
			page.Messages, err = p.as.GetMessages(ctx, catbird.GetMessages{ConvoID: c.ID, Limit: pageSize, SinceSeq: &since, KeepUnread: true, Deleted: true})
			if err != nil {
				return err
			}
		}
		c.ledger.checkRead(GetMessages, page.before, position{seq: page.LastSeq, epoch: page.before.epoch})
		if !m.returned {
			c.ledger.checkPage(m.joined, &page.since, &page.Messages)
		}
		if page.Cursor == "" {
			p.account.advance(c.ID, page.LastSeq)
			e.markInApp(p, c.ID, page.LastSeq)
			return p.account.updateMembers(ctx, p.as, c.ID, tag)
		}
		entries := page.Messages.Messages
		since = entries[len(entries)-1].Seq
	}
}

// updateMembers fetches the changes to a conversation's members since the previous call. It makes no request if tag
// shows that the members are unchanged.
func (a *account) updateMembers(ctx context.Context, as *catbird.Caller, convo, tag string) error {
	a.mu.Lock()
	known, unchanged := catbird.Members{Cursor: a.cursors[convo]}, tag != "" && tag == a.tags[convo]
	a.mu.Unlock()
	if unchanged {
		return nil
	}
	members, err := as.UpdateMembers(ctx, convo, known)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cursors[convo], a.tags[convo] = members.Cursor, tag
	return err
}

// markInApp marks a conversation as read in the background.
func (e *Engine) markInApp(p *app, id string, seq int64) {
	c := e.chat.presence.convos[id]
	if c == nil { // the conversation is from an earlier run with these accounts
		return
	}
	e.inBackground(p, func(ctx context.Context) {
		m := c.acquireMember(p.as.DID())
		if m == nil {
			return
		}
		defer c.release(m)
		now := time.Now()
		o := Operation{Op: UpdateRead, Convo: id, DID: m.did, Seq: seq, Due: now, Sent: now}
		if o.Err = e.markRead(ctx, c, p.as, p.conn, seq); e.chat.lasting.Err() == nil && e.phase.Load() == Loading {
			e.finish(&o)
		}
	})
}

// inBackground runs f unless the app is closing.
func (e *Engine) inBackground(p *app, f func(context.Context)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing {
		return
	}
	p.work.Add(1)
	e.chat.subscribers.Go(func() {
		defer p.work.Done()
		ctx, cancel := context.WithTimeout(e.chat.lasting, e.cfg.Timeout)
		defer cancel()
		f(ctx)
	})
}

// close waits for the app's requests, and ends its subscription and its connections.
func (p *app) close() {
	p.mu.Lock()
	p.closing = true
	p.mu.Unlock()
	p.work.Wait()
	if p.conn != nil {
		p.conn.Close()
	}
	p.reader.Wait()
	p.hangUp()
}
