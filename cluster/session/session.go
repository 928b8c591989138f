package session

import (
	"sync/atomic"
	"time"
)

// Session is one run of this node in the database. Conversations that were loaded under a
// session may be served from memory only while the session is trusted. Its methods are safe for
// concurrent use.
type Session struct {
	id    string
	began time.Time
	// The deadline is kept on both clocks, and the session is trusted only before both: the
	// monotonic clock stops while a machine is suspended, and the wall clock can be set.
	wall atomic.Int64 // Unix nanoseconds
	mono atomic.Int64 // nanoseconds since monoStart
	// abandoned is set by [Manager.Replace]. No renewal makes the session trusted again.
	abandoned atomic.Bool
}

var monoStart = time.Now()

// ID returns the session's id, which is never used again.
func (s *Session) ID() string { return s.id }

// Trusted reports whether conversations that were loaded under this session may be served
// from memory. now must come from time.Now. Trusted does not allocate or block.
func (s *Session) Trusted(now time.Time) bool {
	return now.UnixNano() < s.wall.Load() && int64(now.Sub(monoStart)) < s.mono.Load() && !s.abandoned.Load()
}

// extend sets the deadline to sent plus trust. On the wall clock, the new deadline may be
// before the old one, if the clock was set back. Keeping the old one would hide that the
// machine was suspended.
func (s *Session) extend(sent time.Time, trust time.Duration) {
	until := sent.Add(trust)
	s.wall.Store(until.UnixNano())
	s.mono.Store(int64(until.Sub(monoStart)))
}

// end makes the session untrusted permanently. Only the goroutine that renews the session
// calls extend and end, except that Stop calls end after that goroutine has exited.
func (s *Session) end() {
	s.wall.Store(0)
	s.mono.Store(0)
}
