package events

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"catbird/conversation"
)

const (
	// maxPending and maxPendingBytes limit the events that wait for one subscriber.
	maxPending      = 256
	maxPendingBytes = 1 << 20
)

// Conn is the connection of a subscriber. Its methods may be called from any goroutine.
type Conn interface {
	// Write writes encoded events. It returns an error if the client does not receive them
	// in time.
	Write(events [][]byte) error
	// Close ends the connection. Its reader then calls [Subscription.Close].
	Close()
}

// Subscription receives all events for one account.
type Subscription struct {
	hub     *Hub
	did     string
	session []byte
	// Hub.mu guards these.
	convos     map[*convo]consent
	registered bool
	watched    []Kind
	origin     uint64 // random if the client may send calls, or else 0; does not change after Start

	mu        sync.Mutex
	conn      Conn // nil before Start
	queue     []*encodedEvent
	bytes     int
	behind    map[string]*summary // by conversation; nil unless the queue has overflowed
	writing   bool                // the write goroutine is running
	finishing bool                // the connection ends when the queue is empty
	ended     bool
	heartbeat *time.Timer // nil without heartbeats
	writer    sync.WaitGroup
}

// encodedEvent is an event with its encoding, which all subscribers share.
type encodedEvent struct {
	Event
	data []byte
}

// summary replaces the events of a conversation that did not fit the queue.
type summary struct {
	epoch, seq, read int64
	convo, welcome   bool
}

// consent records whether an account has accepted a conversation. The zero value means that the
// subscription does not include it.
type consent uint8

const (
	invited consent = iota + 1
	accepted
)

// MaxSubscriptions returns [Config.MaxSubscriptions].
func (h *Hub) MaxSubscriptions() int { return h.cfg.MaxSubscriptions }

// SessionsOf returns the session of each subscription of an account, also of its DIDs with a fragment.
func (h *Hub) SessionsOf(account string) (sessions [][]byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for did, subscriptions := range h.accounts {
		if conversation.Account(did) == account {
			for _, s := range subscriptions {
				sessions = append(sessions, s.session)
			}
		}
	}
	return sessions
}

// Start sends [Ready], then the events queued since Subscribe, and then new ones.
func (s *Subscription) Start(conn Conn) {
	if s.origin != 0 {
		s.start(conn, s.encodeReady(0))
		return
	}
	s.hub.metrics.events[Ready].Inc()
	s.start(conn, s.hub.ready[s.hub.spreadSeconds()]())
}

// StartWithHeartbeat is like Start, but also sends a [Heartbeat] at every interval until the
// subscription ends.
func (s *Subscription) StartWithHeartbeat(conn Conn, interval time.Duration) {
	s.start(conn, s.encodeReady(interval))
	s.scheduleHeartbeat(interval)
}

func (s *Subscription) encodeReady(heartbeat time.Duration) *encodedEvent {
	spread := time.Duration(s.hub.spreadSeconds()) * time.Second
	return s.hub.encode(Event{Kind: Ready, After: heartbeat, Calls: s.origin != 0, Spread: spread, Now: time.Now()})
}

// Align shortens the period of a subscriber's timer by up to a fiftieth, so that the timers of many
// subscribers expire together. Waking the process for each would cost more than its work.
func (h *Hub) Align(period time.Duration) time.Duration {
	return period - time.Since(h.created)%max(period/50, 1)
}

func (s *Subscription) scheduleHeartbeat(interval time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return
	}
	s.heartbeat = time.AfterFunc(s.hub.Align(interval), func() {
		s.hub.metrics.events[Heartbeat].Inc()
		s.put(s.hub.heartbeat())
		s.scheduleHeartbeat(interval)
	})
}

func (s *Subscription) start(conn Conn, ready *encodedEvent) {
	s.mu.Lock()
	s.conn = conn
	s.queue = slices.Insert(s.queue, 0, ready)
	s.startWriter()
	ended := s.ended
	s.mu.Unlock()
	if ended { // the subscription ended before Start
		conn.Close()
	}
}

// Close ends the subscription. It waits for a Write that is in progress.
func (s *Subscription) Close() {
	s.end()
	s.writer.Wait()
	h := s.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.Index(h.accounts[s.did], s)
	if i < 0 { // already closed
		return
	}
	h.accounts[s.did] = slices.Delete(h.accounts[s.did], i, i+1)
	if len(h.accounts[s.did]) == 0 {
		h.tasks.left = append(h.tasks.left, s.did)
		h.signal()
	}
	h.count(s.did, -1)
	for c := range s.convos {
		h.remove(c, s)
	}
	h.open.Done()
}

// end closes the connection.
func (s *Subscription) end() {
	s.mu.Lock()
	conn := s.conn
	if s.ended {
		conn = nil
	}
	s.ended, s.queue, s.behind = true, nil, nil
	if s.heartbeat != nil {
		s.heartbeat.Stop()
	}
	s.mu.Unlock()
	if conn != nil {
		conn.Close() // may block for a moment
	}
}

// Reconnect asks the client to reconnect, and closes the connection after a random delay no longer
// than within.
func (s *Subscription) Reconnect(within time.Duration) {
	after := rand.N(within + 1)
	s.put(s.hub.encode(Event{Kind: Reconnect, After: after}))
	time.AfterFunc(after, s.finish)
}

// finish closes the connection after the events that are queued. It never blocks.
func (s *Subscription) finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finishing = true
	s.startWriter()
}

// put queues an event. It never blocks.
func (s *Subscription) put(e *encodedEvent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.putLocked(e)
}

func (s *Subscription) putLocked(e *encodedEvent) {
	if s.ended || s.finishing {
		return
	}
	if s.behind == nil && (len(s.queue) >= maxPending || s.bytes+len(e.data) > maxPendingBytes) {
		s.summarize()
	}
	if s.behind != nil && e.Convo != "" {
		s.addToSummary(e)
		return
	}
	s.queue = append(s.queue, e)
	s.bytes += len(e.data)
	s.startWriter()
}

// summarize replaces the queued events of conversations with summaries.
func (s *Subscription) summarize() {
	s.hub.metrics.overflows.Inc()
	s.behind = map[string]*summary{}
	s.queue = slices.DeleteFunc(s.queue, func(e *encodedEvent) bool {
		if e.Convo == "" {
			return false
		}
		s.addToSummary(e)
		return true
	})
	s.bytes = 0
}

func (s *Subscription) addToSummary(e *encodedEvent) {
	b := s.behind[e.Convo]
	if b == nil {
		b = &summary{}
		s.behind[e.Convo] = b
	}
	switch e.Kind {
	case Message, Changed:
		b.epoch, b.seq = max(b.epoch, e.Epoch), max(b.seq, e.Seq)
	case Convo:
		b.convo = true
	case Welcome:
		b.welcome = true
	case Read:
		b.read = max(b.read, e.Seq)
	}
}

// events returns the events that a summary stands for.
func (b *summary) events(convo string) (out []Event) {
	if b.welcome {
		out = append(out, Event{Kind: Welcome, Convo: convo})
	}
	if b.convo {
		out = append(out, Event{Kind: Convo, Convo: convo})
	}
	if b.seq > 0 {
		out = append(out, Event{Kind: Changed, Convo: convo, Epoch: b.epoch, Seq: b.seq})
	}
	if b.read > 0 {
		out = append(out, Event{Kind: Read, Convo: convo, Seq: b.read})
	}
	return out
}

// startWriter starts the write goroutine unless it is running. s.mu must be held.
func (s *Subscription) startWriter() {
	if s.conn != nil && !s.writing && !s.ended {
		s.writing = true
		s.writer.Go(s.write)
	}
}

// write sends events until the queue is empty, so an idle subscription has no goroutine and no
// buffer.
func (s *Subscription) write() {
	for {
		events, last := s.take()
		if events != nil && s.conn.Write(events) != nil || last {
			s.end()
		}
		if events == nil {
			return
		}
	}
}

// take empties the queue. If it returns no events, the write goroutine must exit.
func (s *Subscription) take() (events [][]byte, last bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.queue {
		events = append(events, e.data)
	}
	if s.behind != nil {
		events = append(events, s.summaries()...)
	}
	s.queue, s.bytes, s.behind = nil, 0, nil
	s.writing = events != nil
	return events, s.finishing
}

// summaries returns the events that replace those that did not fit the queue.
func (s *Subscription) summaries() (events [][]byte) {
	for _, convo := range slices.Sorted(maps.Keys(s.behind)) {
		for _, e := range s.behind[convo].events(convo) {
			events = append(events, s.hub.encode(e).data)
		}
	}
	return events
}

// Watch makes the subscription receive [Devices], [Bookmark], [Links] or [Preferences].
func (s *Subscription) Watch(kind Kind) {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	s.watched = append(s.watched, kind)
}
