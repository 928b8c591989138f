package fakestore

import (
	"context"
	"sync"
	"time"

	"catbird/persistence"
	"catbird/persistence/redis"
)

// Leases behaves like [redis.Leases], in memory and without failures. Create it
// with NewLeases.
type Leases struct {
	// Now is the clock by which sessions and entries expire.
	Now func() time.Time

	mu       sync.Mutex
	sessions map[string]time.Time // when they expire
	entries  map[string]leaseEntry
}

type leaseEntry struct {
	persistence.Owner
	expires time.Time
}

// NewLeases returns empty Leases.
func NewLeases() *Leases {
	return &Leases{Now: time.Now, sessions: map[string]time.Time{}, entries: map[string]leaseEntry{}}
}

// Up returns true.
func (l *Leases) Up() bool { return true }

// RenewSession keeps a session alive for ttl.
func (l *Leases) RenewSession(_ context.Context, session, _, _ string, ttl time.Duration) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sessions[session] = l.Now().Add(ttl)
	return nil
}

// EndSession ends a session.
func (l *Leases) EndSession(_ context.Context, session string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.sessions, session)
	return nil
}

// Acquire assigns each of convos to owner if it has no entry, or if its entry belongs to owner's
// session or to the session ID expired.
func (l *Leases) Acquire(_ context.Context, convos []string, owner persistence.Owner, expired string) ([]persistence.Owner, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entries := make([]persistence.Owner, len(convos))
	for i, convo := range convos {
		current := l.entry(convo)
		if current.Session == "" || current.Session == expired {
			owner.Fence = current.Fence
			current = owner
		}
		if current.Session == owner.Session {
			l.store(convo, current)
		}
		entries[i] = current
	}
	return entries, nil
}

// SetFences writes the fences of owner's claims where they are higher.
func (l *Leases) SetFences(_ context.Context, owner persistence.Owner, claims []persistence.Claim) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range claims {
		owner.Fence = c.Fence
		if current := l.entry(c.Convo); current.Session == "" || current == owner || current.Fence < c.Fence {
			l.store(c.Convo, owner)
		}
	}
	return nil
}

// Find returns the owner of convo and whether its session is alive.
func (l *Leases) Find(_ context.Context, convo string) (persistence.Owner, bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	owner := l.entry(convo)
	return owner, l.Now().Before(l.sessions[owner.Session]), nil
}

// Release deletes the entries of convos that belong to session.
func (l *Leases) Release(_ context.Context, session string, convos []string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, convo := range convos {
		if l.entries[convo].Session == session {
			delete(l.entries, convo)
		}
	}
	return nil
}

// Touch renews the entries of convos that belong to session.
func (l *Leases) Touch(_ context.Context, session string, convos []string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, convo := range convos {
		if owner := l.entry(convo); owner.Session == session {
			l.store(convo, owner)
		}
	}
	return nil
}

// entry returns the owner of convo, or the zero Owner if there is none. The caller holds l.mu.
func (l *Leases) entry(convo string) persistence.Owner {
	if e := l.entries[convo]; l.Now().Before(e.expires) {
		return e.Owner
	}
	return persistence.Owner{}
}

func (l *Leases) store(convo string, owner persistence.Owner) {
	l.entries[convo] = leaseEntry{owner, l.Now().Add(redis.OwnerTTL)}
}
