package webpush

import (
	"context"
	"sync"
	"time"
)

// A request needs a slot of its host and one of the total. It keeps them for at most slotTime, so endpoints
// that hang cannot hold them. That also bounds the open requests: totalSlots × requestTimeout / slotTime.
const (
	totalSlots = 256
	hostSlots  = 64
	slotTime   = time.Second
)

// slots limits concurrent requests. Waiters are served in order.
type slots struct {
	total chan struct{}
	mu    sync.Mutex
	hosts map[string]*host
}

type host struct {
	slots chan struct{}
	users int // that have a slot or wait for one
}

func newSlots() *slots {
	return &slots{total: make(chan struct{}, totalSlots), hosts: map[string]*host{}}
}

// take waits for a slot. It returns a function that releases it, or nil if ctx is done first.
func (s *slots) take(ctx context.Context, name string) (release func()) {
	h := s.use(name, 1)
	select {
	case h.slots <- struct{}{}:
	case <-ctx.Done():
		s.use(name, -1)
		return nil
	}
	s.total <- struct{}{} // each holder leaves within slotTime, and at once if ctx is done
	free := sync.OnceFunc(func() {
		<-s.total
		<-h.slots
		s.use(name, -1)
	})
	timer := time.AfterFunc(slotTime, free)
	return func() {
		timer.Stop()
		free()
	}
}

// use changes the number of a host's users, and forgets a host without any.
func (s *slots) use(name string, change int) *host {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.hosts[name]
	if h == nil {
		h = &host{slots: make(chan struct{}, hostSlots)}
		s.hosts[name] = h
	}
	if h.users += change; h.users == 0 {
		delete(s.hosts, name)
	}
	return h
}
