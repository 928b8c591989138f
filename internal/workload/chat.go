package workload

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	catbird "catbird/clients/go"
	"catbird/mls/mlstest"
)

const (
	// One message in filesEvery has a file. Its size is fileBytes, or photoBytes in the everyday load.
	filesEvery = 50
	fileBytes  = 16 << 10
	// chatDevice is the device id that all accounts use.
	chatDevice = "load"
	// sentAtBytes is the length of the send time, which precedes the identity at the end of a message.
	sentAtBytes = 8
	// minChatMessageBytes leaves room for the MLS header, the time and the identity.
	minChatMessageBytes = 64
)

// chat holds the accounts of Config.Chat, and their subscriptions.
type chat struct {
	accounts    map[string]*account // by DID; never changes
	started     time.Time           // messages contain the time since then
	unsubscribe context.CancelFunc  // nil before the accounts have subscribed
	subscribers sync.WaitGroup
	lasting     context.Context //nolint:containedctx // the subscriptions outlast the call that opens them
	presence    presence        // only in the everyday load
	bursts      bursts
}

// account is a user with one device.
type account struct {
	as         *catbird.Caller
	device     *mlstest.Client
	lastResort *mlstest.KeyPackage
	app        atomic.Pointer[app] // only in the everyday load; nil while the app is closed
	kept       session             // the session that the app keeps between openings
	worker     worker
	backup     *backup // nil if the account makes no backups
	// deviceTokens is nil unless the device starts its sessions with its own key.
	deviceTokens catbird.TokenSource

	mu       sync.Mutex
	received map[string]int64   // the newest seq, by conversation
	cursors  map[string]string  // the last cursor of getMembers, by conversation
	tags     map[string]string  // the MembersTag that preceded each cursor
	listings map[string]listing // by conversation
	arrival  chan struct{}      // closed when the next entry arrives; nil if nobody waits
}

func newChat(client *catbird.Client, dids []string) *chat {
	c := &chat{accounts: make(map[string]*account, len(dids)), started: time.Now()}
	for _, did := range dids {
		c.accounts[did] = &account{
			as: client.As(did), received: map[string]int64{}, cursors: map[string]string{}, tags: map[string]string{},
			listings: map[string]listing{},
		}
	}
	return c
}

// begin creates the context of the subscriptions, which lasts until close is called.
func (c *chat) begin(ctx context.Context) {
	c.lasting, c.unsubscribe = context.WithCancel(context.WithoutCancel(ctx))
}

// close ends the subscriptions.
func (c *chat) close() {
	if c.unsubscribe != nil {
		c.unsubscribe()
	}
	c.subscribers.Wait()
	for _, a := range c.accounts {
		if p := a.app.Load(); p != nil {
			p.hangUp()
		}
	}
}

// subscribe connects all accounts. They stay connected until [Engine.Close].
func (e *Engine) subscribe(ctx context.Context) error {
	known := map[string]map[string]int64{}
	for _, c := range e.convos {
		for _, did := range c.Members {
			if known[did] == nil {
				known[did] = map[string]int64{}
			}
			known[did][c.ID] = c.ledger.position().seq
		}
	}
	e.chat.begin(ctx)
	lasting := e.chat.lasting
	return e.forEachAccount(ctx, func(ctx context.Context, did string) error {
		ready := make(chan error, 1)
		report := func(err error) {
			select {
			case ready <- err:
			default: // only the first result has a receiver
			}
		}
		a := e.chat.accounts[did]
		e.chat.subscribers.Go(func() {
			report(a.as.Subscribe(lasting, known[did], func(event catbird.Event) error {
				if event.Kind == catbird.EventReady {
					report(nil)
				}
				e.receive(lasting, a, &event)
				return nil
			}))
		})
		select {
		case err := <-ready:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
}

// receive handles a live event for account a.
func (e *Engine) receive(ctx context.Context, a *account, event *catbird.Event) {
	if event.Kind == catbird.EventConvo {
		limited, cancel := context.WithTimeout(ctx, e.cfg.Timeout)
		defer cancel()
		_, _ = a.as.GetMembers(limited, event.ConvoID) // refused if the event has removed the account
	}
	if event.Kind == catbird.EventMessage {
		e.noteMessage(a, event)
	}
}

// noteMessage records that account a has received an entry. The entry must have its ciphertext.
func (e *Engine) noteMessage(a *account, event *catbird.Event) {
	m := event.Message
	if sent, ok := e.sentAt(*m.Ciphertext); ok && m.Sender != a.as.DID() {
		delay := time.Since(sent)
		e.recorder.recordDelivery(delay)
		if e.cfg.ObserveDelivery != nil {
			e.cfg.ObserveDelivery(delay)
		}
	}
	a.advance(event.ConvoID, m.Seq)
}

// position returns the newest seq that a has received in a conversation.
func (a *account) position(convo string) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.received[convo]
}

func (a *account) advance(convo string, seq int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.received[convo] = max(a.received[convo], seq)
	if a.arrival != nil {
		close(a.arrival)
		a.arrival = nil
	}
}

// errNotDelivered is the error of an UpdateRead operation whose message never reached the reader.
var errNotDelivered = errors.New("the reader did not receive the message")

// await waits until a has received the log of a conversation up to seq.
func (a *account) await(ctx context.Context, convo string, seq int64) error {
	for {
		a.mu.Lock()
		if a.received[convo] >= seq {
			a.mu.Unlock()
			return nil
		}
		if a.arrival == nil {
			a.arrival = make(chan struct{})
		}
		arrival := a.arrival
		a.mu.Unlock()
		select {
		case <-arrival:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", errNotDelivered, context.Cause(ctx))
		}
	}
}

// sendChatMessage sends a message with the framing of MLS. If it has a file, the upload is part of the operation.
func (e *Engine) sendChatMessage(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) {
	c, m := e.acquireWriter(rng, c)
	defer c.release(m)
	o.Convo = c.ID
	r := request{op: SendMessage, as: e.as(m.did), payload: randomPayload(rng, e.cfg.MessageBytes)}
	if rng.IntN(filesEvery) == 0 {
		size := fileBytes
		if e.isEveryday() {
			size = photoBytes
		}
		id, err := r.as.Upload(ctx, c.ID, bytes.NewReader(randomPayload(rng, size)), int64(size))
		if err != nil {
			o.Op, o.DID, o.Err = SendMessage, m.did, err
			return
		}
		r.attachments = []string{id}
	}
	r.epoch = c.ledger.position().epoch
	frameAsPrivateMessage(r.payload, c.group, r.epoch)
	binary.BigEndian.PutUint64(r.payload[len(r.payload)-identityBytes-sentAtBytes:], uint64(time.Since(e.chat.started)))
	_ = e.change(ctx, c, o, r) // the error is in o
}

// sentAt returns when sendChatMessage sent a message. ok is false for any other entry.
func (e *Engine) sentAt(entry []byte) (at time.Time, ok bool) {
	n := len(entry) - identityBytes
	if len(entry) != e.cfg.MessageBytes || !bytes.HasPrefix(entry[n:], e.ledger.run[:]) {
		return at, false
	}
	return e.chat.started.Add(time.Duration(binary.BigEndian.Uint64(entry[n-sentAtBytes:]))), true
}

// readMessage makes each member except the sender wait for the sent message, and mark it as read. It returns when all
// of them have finished.
func (e *Engine) readMessage(ctx context.Context, c *convo, sent *Operation) {
	var readers sync.WaitGroup
	for _, m := range c.acquireOthers(sent.DID) {
		readers.Go(func() {
			defer c.release(m)
			a := e.chat.accounts[m.did]
			o := Operation{Op: UpdateRead, Convo: c.ID, DID: m.did, Client: sent.Client, Seq: sent.Seq}
			o.Err = a.await(ctx, c.ID, sent.Seq)
			o.Sent = time.Now()
			o.Due = o.Sent
			if o.Err == nil {
				o.Err = e.markRead(ctx, c, a.as, nil, sent.Seq)
			}
			e.finish(&o)
		})
	}
	readers.Wait()
}
