package workload

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// pushesPerSession is how many pushes the TypeScript client answers with one session.
const pushesPerSession = 10

// worker is the service worker of an account's app. It answers one push at a time.
type worker struct {
	keys pushKeys

	mu      sync.Mutex
	waiting []catbird.Notification // at most one for each conversation, as at a push service
	running bool

	// Only the running worker uses these.
	session
	pushes int
	shown  []catbird.Notification
}

// installWorker gives a worker the session that it would have if the load had run for a long time.
func (e *Engine) installWorker(ctx context.Context, a *account) (err error) {
	w := &a.worker
	if w.session, err = e.newSession(a, rand.Int()); err != nil {
		return err
	}
	defer w.hangUp()
	w.pushes = 1 + rand.IntN(pushesPerSession)
	_, err = w.as.AccessToken(ctx)
	return err
}

// wakeWorker lets an account answer a push in the background, unless the load has ended.
func (e *Engine) wakeWorker(a *account, n catbird.Notification) {
	e.pushes.mu.Lock()
	defer e.pushes.mu.Unlock()
	if !e.pushes.open.Load() {
		return
	}
	w := &a.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = append(withoutConvo(w.waiting, n.ConvoID), n)
	if !w.running {
		w.running = true
		e.pushes.workers.Go(func() { e.runWorker(e.chat.lasting, a) })
	}
}

// pushGate limits workers to the time of a load.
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

func withoutConvo(all []catbird.Notification, id string) []catbird.Notification {
	return slices.DeleteFunc(all, func(n catbird.Notification) bool { return n.ConvoID == id })
}

// next takes the oldest waiting push. If there is none, or the load has ended, the worker must stop, and
// loses its connections.
func (w *worker) next(load *pushGate) (n catbird.Notification, ok bool) {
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
		// The app closes the notifications of what it has read.
		w.shown = slices.DeleteFunc(withoutConvo(w.shown, n.ConvoID), func(s catbird.Notification) bool { return s.Seq <= a.position(s.ConvoID) })
		now := time.Now()
		o := Operation{Op: AnswerPush, Convo: n.ConvoID, DID: a.as.DID(), Seq: n.Seq, Due: now, Sent: now}
		limited, cancel := context.WithTimeout(ctx, e.cfg.Timeout)
		o.Err = e.answerPush(limited, a, n)
		cancel()
		w.shown = append(w.shown, n)
		e.finish(&o)
	}
}

// answerPush reads what the conversation has received since the app last ran, and checks the other notifications.
func (e *Engine) answerPush(ctx context.Context, a *account, n catbird.Notification) (err error) {
	w := &a.worker
	if w.pushes%pushesPerSession == 0 {
		w.hangUp()
		if w.session, err = e.newSession(a, rand.Int()); err != nil {
			return err
		}
	}
	w.pushes++
	if err := a.peek(ctx, w.as, n.ConvoID); err != nil || len(w.shown) == 0 {
		return err
	}
	outdated, err := w.as.GetOutdated(ctx, w.shown[:min(len(w.shown), pageSize)])
	w.shown = slices.DeleteFunc(w.shown, func(s catbird.Notification) bool { return slices.Contains(outdated, s) })
	return err
}

// peek reads the log from the last entry that the app has.
func (a *account) peek(ctx context.Context, as *catbird.Caller, convo string) error {
	since := max(1, a.position(convo)-1) // real conversations are older than a run, so few devices are at their start
	_, err := as.GetMessages(ctx, catbird.GetMessages{ConvoID: convo, Limit: pageSize, SinceSeq: &since, KeepUnread: true, Deleted: true, WithConvo: true})
	if name := catbird.NameOf(err); name == conversation.NotMember || name == conversation.NotAccepted { // it has left, or has yet to accept
		return nil
	}
	return err
}
