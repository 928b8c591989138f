// Package backlog measures the queue in front of a limited resource, such as the connections to a database.
package backlog

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"
)

// MinCalls is the length from which a queue is a backlog. A shorter one needs little memory, and a few clients
// that wait for their responses cause it without any overload.
const MinCalls = 100

// Queue records the calls that are waiting. Its zero value is empty, and it is safe for concurrent use.
type Queue struct {
	length atomic.Int64
	mu     sync.Mutex
	since  list.List // of time.Time, oldest first
}

// Enter records a call that begins to wait. The caller must pass the result to Leave, once.
func (q *Queue) Enter() *list.Element {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.length.Add(1)
	return q.since.PushBack(time.Now())
}

// Leave records the end of a wait.
func (q *Queue) Leave(call *list.Element) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.length.Add(-1)
	q.since.Remove(call)
}

// Age returns how long the oldest call has waited, or 0 if fewer than MinCalls are waiting.
func (q *Queue) Age() time.Duration {
	if q.length.Load() < MinCalls {
		return 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if oldest := q.since.Front(); oldest != nil {
		return time.Since(oldest.Value.(time.Time))
	}
	return 0
}
