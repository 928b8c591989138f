package workload

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

const (
	// pushesPerHour is how many pushes the daily user gets at the peak, during the hour that a session lasts. A run is
	// shorter than an hour.
	pushesPerHour = 80
	// pushFreshness is how long the TypeScript client uses the contents of a push.
	pushFreshness = time.Minute
)

// worker is the service worker of an account's app. It answers one push at a time.
type worker struct {
	keys pushKeys

	mu      sync.Mutex
	waiting []pushed // at most one for each conversation, as at a push service
	running bool

	// Only the goroutine that runs the worker uses the following fields.
	session
	pushes      int // pushes answered since the session started
	shown       []catbird.Notification
	checkpoints map[string]int64 // the seq of the last message that the worker has read, by conversation
}

// installWorker gives a worker the session that it would have if the load had run for a long time.
func (e *Engine) installWorker(ctx context.Context, a *account) (err error) {
	w := &a.worker
	if w.session, err = e.newSession(a, rand.Int()); err != nil {
		return err
	}
	defer w.hangUp()
	w.pushes, w.checkpoints = 1+rand.IntN(pushesPerHour+pushesPerHour/4), map[string]int64{}
	_, err = w.as.AccessToken(ctx)
	return err
}

// wakeWorker lets an account answer a push in the background, unless the load has ended.
func (e *Engine) wakeWorker(a *account, n pushed) {
	e.pushes.mu.Lock()
	defer e.pushes.mu.Unlock()
	if !e.pushes.open.Load() {
		return
	}
	w := &a.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = append(slices.DeleteFunc(w.waiting, func(p pushed) bool { return p.ConvoID == n.ConvoID }), n)
	if !w.running {
		w.running = true
		e.pushes.workers.Go(func() { e.runWorker(e.chat.lasting, a) })
	}
}

// pushGate lets workers run only while a load is running.
type pushGate struct {
	mu      sync.Mutex
	open    atomic.Bool // changed under mu
	workers sync.WaitGroup
}

func (g *pushGate) set(open bool) {
	g.mu.Lock()
	g.open.Store(open)
	g.mu.Unlock()
	if !open {
		g.workers.Wait()
	}
}

// next takes the oldest waiting push. If there is none, or the load has ended, it closes the worker's connections and
// returns false. The worker must then stop.
func (w *worker) next(load *pushGate) (n pushed, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !load.open.Load() {
		w.waiting = nil
	}
	if w.running = len(w.waiting) > 0; w.running {
		n, w.waiting = w.waiting[0], w.waiting[1:]
	} else {
		w.hangUp()
	}
	return n, w.running
}

func (e *Engine) runWorker(ctx context.Context, a *account) {
	w := &a.worker
	for n, ok := w.next(&e.pushes); ok; n, ok = w.next(&e.pushes) {
		// The app closes the notifications of messages that the user has read.
		w.shown = slices.DeleteFunc(w.shown, func(s catbird.Notification) bool { return s.ConvoID == n.ConvoID || s.Seq <= a.position(s.ConvoID) })
		now := time.Now()
		o := Operation{Op: AnswerPush, Convo: n.ConvoID, DID: a.as.DID(), Seq: n.Seq, Due: now, Sent: now}
		limited, cancel := context.WithTimeout(ctx, e.cfg.Timeout)
		o.Err = e.answerPush(limited, a, &n)
		cancel()
		w.shown = append(w.shown, n.Notification)
		e.finish(&o)
	}
}

// answerPush makes the requests that a worker needs to show a message and to check its other notifications. It skips a
// request if the push has the answer.
func (e *Engine) answerPush(ctx context.Context, a *account, p *pushed) error {
	w := &a.worker
	w.pushes++
	position := max(a.position(p.ConvoID), w.checkpoints[p.ConvoID])
	w.checkpoints[p.ConvoID] = max(position, p.Seq)
	isFresh := time.Since(time.UnixMilli(p.At)) < pushFreshness
	needsLog := !isFresh || p.Seq <= a.position(p.ConvoID) || !e.continuesFrom(position, p)
	needsCheck := len(w.shown) > 0 && (!isFresh || p.UnreadIn == nil)
	if !needsCheck {
		w.shown = slices.DeleteFunc(w.shown, func(s catbird.Notification) bool {
			return !slices.ContainsFunc(p.UnreadIn, func(end string) bool { return strings.HasSuffix(s.ConvoID, end) })
		})
	}
	if p.NewSession || (needsLog || needsCheck) && w.pushes > pushesPerHour {
		if err := e.renewWorker(ctx, a); err != nil {
			return err
		}
	}
	if needsLog {
		if err := peek(ctx, w.as, p.ConvoID, position); err != nil {
			return err
		}
	}
	if needsCheck {
		return w.closeOutdated(ctx)
	}
	return nil
}

// continuesFrom reports whether a push has its message, and every commit that a device needs to decrypt the message if
// the device has read the log up to position.
func (e *Engine) continuesFrom(position int64, p *pushed) bool {
	c := e.chat.presence.convos[p.ConvoID]
	if c == nil || len(p.Log.Entries) == 0 {
		return false
	}
	first := p.Log.Entries[0]
	if first.Commit {
		first.Epoch--
	}
	return c.ledger.epochStart(first.Epoch) <= position
}

// renewWorker gives a worker a new session.
func (e *Engine) renewWorker(ctx context.Context, a *account) (err error) {
	w := &a.worker
	w.hangUp()
	if w.session, err = e.newSession(a, rand.Int()); err != nil {
		return err
	}
	w.pushes = 0
	_, err = w.as.AccessToken(ctx)
	return err
}

func (w *worker) closeOutdated(ctx context.Context) error {
	outdated, err := w.as.GetOutdated(ctx, w.shown[:min(len(w.shown), pageSize)])
	w.shown = slices.DeleteFunc(w.shown, func(s catbird.Notification) bool { return slices.Contains(outdated, s) })
	return err
}

// peek reads the log from the last entry that the device has.
func peek(ctx context.Context, as *catbird.Caller, convo string, position int64) error {
	// Real conversations are older than a run, so real devices rarely read from the start of a log.
	since := max(1, position-1)
	_, err := as.GetMessages(ctx, catbird.GetMessages{ConvoID: convo, Limit: pageSize, SinceSeq: &since, KeepUnread: true, Deleted: true, WithConvo: true})
	// The account has left the conversation, or has not yet accepted it.
	if name := catbird.NameOf(err); name == conversation.NotMember || name == conversation.NotAccepted {
		return nil
	}
	return err
}
