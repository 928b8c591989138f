package webpush

import (
	"context"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"time"
)

const (
	// maxQueued limits the queued pushes of all subscriptions. One host may not use more places than remain free, so it
	// gets at most half.
	maxQueued = 1 << 18
	// While more than crowded pushes are queued, nothing is retried, so failing endpoints leave room for the others.
	crowded = maxQueued / 4 * 3
	// maxPerQueue limits the pushes that wait for one subscription. When the queue is full, the oldest is dropped.
	maxPerQueue = 16

	// The pause before the first retry is about firstPause. Each later pause is four times as long as the previous one.
	maxAttempts = 6
	firstPause  = 2 * time.Second
)

// address identifies a subscription.
type address struct{ did, device, endpoint string }

// queue holds the pushes of one subscription. It sends one at a time, and ends when it has none.
type queue struct {
	to      address
	host    string
	waiting []*message // guarded by Sender.mu

	current  *message // the message that is being sent, or that waits for a slot or a retry
	failures int      // since the last success
}

// enqueue adds a message to its subscription's queue. It replaces a waiting message that has the same tag.
func (s *Sender) enqueue(m *message) {
	to, host := address{m.DID, m.target.Device, m.target.Endpoint}, hostOf(m.target.Endpoint)
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queues[to]
	if q != nil && q.remove(m.Tag()) != nil {
		q.waiting = append(q.waiting, m)
		return
	}
	switch {
	case q != nil && len(q.waiting) >= maxPerQueue:
		q.waiting = append(slices.Delete(q.waiting, 0, 1), m)
		s.count(dropped, 1)
	case s.queuedFor[host] >= maxQueued-s.queued:
		s.count(dropped, 1)
	case q != nil:
		q.waiting = append(q.waiting, m)
		s.countQueuedLocked(host, 1)
	default:
		q = &queue{to: to, host: host, current: m}
		s.queues[to] = q
		s.countQueuedLocked(host, 1)
		s.running.Add(1) // until next ends the queue
		s.schedule(q)
	}
}

// remove takes the waiting message with a tag out of the queue. It returns nil if there is none.
func (q *queue) remove(tag string) (m *message) {
	if i := slices.IndexFunc(q.waiting, func(m *message) bool { return m.Tag() == tag }); i >= 0 {
		m = q.waiting[i]
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return m
}

func (s *Sender) countQueuedLocked(host string, change int) {
	s.queued += change
	if s.queuedFor[host] += change; s.queuedFor[host] == 0 {
		delete(s.queuedFor, host)
	}
}

// schedule lets the current message of a queue wait for a slot.
func (s *Sender) schedule(q *queue) {
	l := s.first
	if q.failures > 0 {
		l = s.retries
	}
	l.run(q.host, func() { s.attempt(q) })
}

// attempt sends the current message once. It then schedules a retry, or moves on to the next message.
func (s *Sender) attempt(q *queue) {
	if s.stopped.Err() != nil {
		s.giveUp(q)
		return
	}
	s.takeNewest(q)
	r := s.post(s.stopped, q.current)
	s.count(r.outcome, 1)
	if r.err == nil || s.stopped.Err() == nil {
		s.reporter.report(q.host, q.to.did, q.to.device, r)
	}
	switch r.outcome {
	case failed:
		s.retry(q, r.retryAfter)
		return
	case gone:
		s.unsubscribe(q.to)
		s.clear(q)
	case sent:
		q.failures = 0
	default:
	}
	s.next(q)
}

// retry schedules the current message again after a pause. After the last attempt, or if too many pushes are queued, it
// drops all messages of the queue instead.
func (s *Sender) retry(q *queue, retryAfter time.Duration) {
	s.mu.Lock()
	isCrowded := s.queued > crowded
	s.mu.Unlock()
	if q.failures++; isCrowded || q.failures >= maxAttempts {
		s.giveUp(q)
		return
	}
	q.current.tail = nil // by the next attempt, the message may be deleted or the device removed
	wait := firstPause << (2 * (q.failures - 1))
	pause, cancel := context.WithTimeout(s.stopping, max(wait+rand.N(wait/4), retryAfter))
	context.AfterFunc(pause, func() {
		if cancel(); s.stopping.Err() != nil {
			s.giveUp(q)
		} else {
			s.schedule(q)
		}
	})
}

func (s *Sender) giveUp(q *queue) {
	s.count(dropped, 1+s.clear(q))
	s.next(q)
}

// next finishes the current message, and schedules the next one. If there is none, it ends the queue.
func (s *Sender) next(q *queue) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.countQueuedLocked(q.host, -1)
	if len(q.waiting) == 0 {
		delete(s.queues, q.to)
		s.running.Done()
		return
	}
	q.current = q.waiting[0]
	q.waiting = slices.Delete(q.waiting, 0, 1)
	s.schedule(q)
}

// takeNewest replaces the current message if a waiting one has made it obsolete.
func (s *Sender) takeNewest(q *queue) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m := q.remove(q.current.Tag()); m != nil {
		q.current = m
		s.countQueuedLocked(q.host, -1)
	}
}

// clear removes the waiting messages of a queue, and returns how many it had.
func (s *Sender) clear(q *queue) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(q.waiting)
	q.waiting = nil
	s.countQueuedLocked(q.host, -n)
	return n
}

// unsubscribe deletes a subscription that has ended. If the deletion fails, the next push to it causes another try.
func (s *Sender) unsubscribe(to address) {
	ctx, cancel := context.WithTimeout(s.stopped, requestTimeout)
	defer cancel()
	if err := s.cfg.Store.EndPushSubscription(ctx, to.did, to.device, to.endpoint); err != nil && s.stopped.Err() == nil {
		s.warnings.Do(func() { s.cfg.Logger.Warn("ended push subscription not deleted", "error", err) })
	}
}

func hostOf(endpoint string) string {
	if u, err := url.Parse(endpoint); err == nil {
		return strings.ToLower(u.Hostname())
	}
	return ""
}
