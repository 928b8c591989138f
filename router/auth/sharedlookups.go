package auth

import (
	"context"
	"slices"
	"sync"
	"time"

	"catbird/conversation"
)

const (
	// maxLookupWait limits the wait for a statement to begin.
	maxLookupWait = 3 * time.Second
	// sharedLookupTimeout limits a statement that several requests wait for.
	sharedLookupTimeout = 5 * time.Second
)

var errSlowLookup = conversation.NewError(conversation.Unavailable, "the database is too slow to look up the access token")

// sharedLookups looks up access tokens, with a limited number of statements at a time. While a slot is free, each
// request runs its own statement. Requests that must wait for a slot share the next statement, which begins after all
// of them have arrived.
type sharedLookups struct {
	slots chan struct{} // one element for each running statement
	find  func(ctx context.Context, hashes []tokenHash) (map[tokenHash]Caller, error)

	mu   sync.Mutex
	next *lookupBatch // nil if no batch takes further tokens
}

type lookupBatch struct {
	hashes  []tokenHash   // one for each request
	started chan struct{} // closed under sharedLookups.mu
	done    chan struct{} // closed when callers and err are set
	callers map[tokenHash]Caller
	err     error
}

// lookUp returns the caller of a token, or the zero value if the store has no valid one. The first request of a batch
// that gets a slot runs the statement.
func (l *sharedLookups) lookUp(ctx context.Context, hash tokenHash) (Caller, error) {
	b := l.join(hash)
	select {
	case l.slots <- struct{}{}:
		l.run(ctx, b)
	case <-b.started:
	case <-time.After(maxLookupWait):
		return Caller{}, errSlowLookup
	case <-ctx.Done():
		return Caller{}, ctx.Err()
	}
	select {
	case <-b.done:
		return b.callers[hash], b.err
	case <-ctx.Done():
		return Caller{}, ctx.Err()
	}
}

func (l *sharedLookups) join(hash tokenHash) *lookupBatch {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.next == nil || len(l.next.hashes) == tokensPerLookup {
		// err is set in advance, so that the waiting requests get an error if find panics.
		l.next = &lookupBatch{started: make(chan struct{}), done: make(chan struct{}), err: errSlowLookup}
	}
	l.next.hashes = append(l.next.hashes, hash)
	return l.next
}

// run runs the statement of b, unless another request has started it, and frees the caller's slot.
func (l *sharedLookups) run(ctx context.Context, b *lookupBatch) {
	defer func() { <-l.slots }()
	if !l.start(b) {
		return
	}
	defer close(b.done)
	if len(b.hashes) > 1 { // the other requests must not fail if this client disconnects
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), sharedLookupTimeout)
		defer cancel()
	}
	slices.SortFunc(b.hashes, func(x, y tokenHash) int { return slices.Compare(x[:], y[:]) })
	b.callers, b.err = l.find(ctx, slices.Compact(b.hashes))
}

// start keeps further tokens out of b. It returns false if b has already started.
func (l *sharedLookups) start(b *lookupBatch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-b.started:
		return false
	default:
	}
	if l.next == b {
		l.next = nil
	}
	close(b.started)
	return true
}
