package fakestore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// Store is an in-memory database. Its methods are safe for concurrent use.
type Store struct {
	mu              sync.Mutex
	sessions        map[string]*session
	releaseRequests map[string]map[string]bool // session → conversations
	convos          map[string]*convo
	packages        map[packageKey]bool // whether it can be used
	uses            map[useKey][]use    // of key packages of others
	calls           map[Op]int
	rejects         map[string]bool
	discards        bool
	onCommit        func(convo string, s conversation.State)

	faults  atomic.Pointer[func(Call) Fault]
	running sync.WaitGroup
}

type session struct {
	persistence.Session
	ended bool
}

type packageKey struct{ did, hash string }

type useKey struct{ caller, owner string }

type use struct {
	at    time.Time
	count int64
}

// New returns an empty store.
func New() *Store {
	s := &Store{
		sessions: map[string]*session{}, releaseRequests: map[string]map[string]bool{}, convos: map[string]*convo{},
		packages: map[packageKey]bool{}, uses: map[useKey][]use{}, calls: map[Op]int{}, rejects: map[string]bool{},
	}
	s.SetFaults(nil)
	return s
}

// DiscardHistory stops the store from keeping log rows, IDs and idempotency records, to save memory
// in benchmarks.
func (s *Store) DiscardHistory() { s.discards = true }

// RejectChange makes the store reject each batch that contains the change with the given
// ID.
func (s *Store) RejectChange(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rejects[id] = true
}

// OnCommit sets a function that is called for each change to a conversation, at the moment it is
// stored. f must not call the store.
func (s *Store) OnCommit(f func(convo string, s conversation.State)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onCommit = f
}

// liveSession returns a session that has not ended, or nil.
func (s *Store) liveSession(id string) *session {
	if ses := s.sessions[id]; ses != nil && !ses.ended {
		return ses
	}
	return nil
}

// StartSession stores a new session with counter 0.
func (s *Store) StartSession(ctx context.Context, n persistence.Session) error {
	_, err := exec(ctx, s, Call{Op: StartSession, Session: n.ID}, func() (struct{}, error) {
		if s.sessions[n.ID] != nil {
			return struct{}{}, fmt.Errorf("session %s exists", n.ID)
		}
		n.Counter = 0
		s.sessions[n.ID] = &session{Session: n}
		return struct{}{}, nil
	})
	return err
}

// RenewSession increments the counter of a session that has not ended.
func (s *Store) RenewSession(ctx context.Context, id string) error {
	_, err := exec(ctx, s, Call{Op: RenewSession, Session: id}, func() (struct{}, error) {
		ses := s.liveSession(id)
		if ses == nil {
			return struct{}{}, persistence.ErrSessionExpired
		}
		ses.Counter++
		return struct{}{}, nil
	})
	return err
}

// LiveSessions returns all sessions that have not ended, ordered by ID.
func (s *Store) LiveSessions(ctx context.Context) ([]persistence.Session, error) {
	return exec(ctx, s, Call{Op: LiveSessions}, func() ([]persistence.Session, error) {
		var out []persistence.Session
		for _, ses := range s.sessions {
			if !ses.ended {
				live := ses.Session
				live.ReleaseRequested = len(s.releaseRequests[live.ID]) > 0
				out = append(out, live)
			}
		}
		slices.SortFunc(out, func(a, b persistence.Session) int { return cmp.Compare(a.ID, b.ID) })
		return out, nil
	})
}

// EndStalledSession ends a session if its counter still equals seen.
func (s *Store) EndStalledSession(ctx context.Context, id string, seen int64) (ended bool, err error) {
	return exec(ctx, s, Call{Op: EndStalledSession, Session: id}, func() (bool, error) {
		ses := s.liveSession(id)
		if ses == nil || ses.Counter != seen {
			return false, nil
		}
		ses.ended = true
		return true, nil
	})
}

// EndSession ends a session.
func (s *Store) EndSession(ctx context.Context, id string) error {
	_, err := exec(ctx, s, Call{Op: EndSession, Session: id}, func() (struct{}, error) {
		if ses := s.liveSession(id); ses != nil {
			ses.ended = true
		}
		return struct{}{}, nil
	})
	return err
}

// RequestRelease asks the session that owns a conversation to release it.
func (s *Store) RequestRelease(ctx context.Context, owner, convo string) error {
	_, err := exec(ctx, s, Call{Op: RequestRelease, Session: owner, Convos: []string{convo}}, func() (struct{}, error) {
		if s.releaseRequests[owner] == nil {
			s.releaseRequests[owner] = map[string]bool{}
		}
		s.releaseRequests[owner][convo] = true
		return struct{}{}, nil
	})
	return err
}

// ReleaseRequests returns and deletes the release requests addressed to a session.
func (s *Store) ReleaseRequests(ctx context.Context, session string) ([]string, error) {
	return exec(ctx, s, Call{Op: ReleaseRequests, Session: session}, func() ([]string, error) {
		out := slices.Sorted(maps.Keys(s.releaseRequests[session]))
		delete(s.releaseRequests, session)
		return out, nil
	})
}

var _ interface {
	persistence.Sessions
	persistence.Claims
	persistence.Writes
} = (*Store)(nil)
