package linearizability

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"sync"
	"time"
)

// Recorder records the requests and responses of clients. It is safe for concurrent use.
//
// It keeps the whole history in memory: about 300 bytes for each operation, and 150 for each row of
// a page.
type Recorder struct {
	clock func() time.Duration

	mu   sync.Mutex // guards the fields below
	next int64
	out  *lineWriter // nil: kept in memory only
	err  error       // the first write error
	open map[*Pending]struct{}
	h    History
}

// RecorderConfig configures a Recorder. The zero value is valid.
type RecorderConfig struct {
	// Out receives each complete record as a line of JSON; see [Read]. It may be nil.
	Out io.Writer
	// Clock returns the time since a fixed point and must be monotonic. The default is the time
	// since NewRecorder.
	Clock func() time.Duration
}

// NewRecorder returns a Recorder with an empty history.
func NewRecorder(cfg RecorderConfig) *Recorder {
	r := &Recorder{clock: cfg.Clock, open: map[*Pending]struct{}{}}
	if r.clock == nil {
		start := time.Now()
		r.clock = func() time.Duration { return time.Since(start) }
	}
	if cfg.Out != nil {
		r.out = &lineWriter{w: bufio.NewWriterSize(cfg.Out, 64<<10)}
	}
	return r
}

// Now returns the time on the recorder's clock.
func (r *Recorder) Now() time.Duration { return r.clock() }

// Start records a new conversation. It must be called before the first request.
func (r *Recorder) Start(c Convo) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.h.Convos = append(r.h.Convos, c)
	r.write(record{Convo: &c})
}

// Serving records that a node served a conversation from memory.
func (r *Recorder) Serving(t OwnershipInterval) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.h.Ownership = append(r.h.Ownership, t)
	r.write(record{Ownership: &t})
}

// Pending is an operation that has not returned.
type Pending struct {
	r  *Recorder
	op Op
}

// Invoke records that a request is about to be sent. ID, Call, Return and Output of op are ignored.
// The caller must call Pending.Return; otherwise the outcome is unknown.
func (r *Recorder) Invoke(op Op) *Pending {
	p := &Pending{r: r, op: op}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next++
	p.op.ID = r.next
	p.op.Output = Lost()
	r.open[p] = struct{}{}
	p.op.Call = r.clock()
	return p
}

// Return records the response to the request. Only the first call has an effect.
func (p *Pending) Return(out Output) {
	now := p.r.clock() // before waiting for the lock
	p.r.mu.Lock()
	defer p.r.mu.Unlock()
	p.r.finish(p, out, now)
}

func (r *Recorder) finish(p *Pending, out Output, now time.Duration) {
	if _, open := r.open[p]; !open {
		return
	}
	delete(r.open, p)
	p.op.Output, p.op.Return = out, now
	r.h.Ops = append(r.h.Ops, p.op)
	r.write(record{Op: &p.op})
}

// History returns everything that is recorded so far, without pending operations. The caller may
// change the slices, but not the data that their elements refer to.
func (r *Recorder) History() History {
	r.mu.Lock()
	defer r.mu.Unlock()
	return History{Convos: slices.Clone(r.h.Convos), Ops: slices.Clone(r.h.Ops), Ownership: slices.Clone(r.h.Ownership)}
}

// Close records pending operations as unknown, flushes Out and returns the first write error. The
// history in memory is complete in any case. Close does not close Out.
func (r *Recorder) Close() error {
	now := r.clock()
	r.mu.Lock()
	defer r.mu.Unlock()
	left := make([]*Pending, 0, len(r.open))
	for p := range r.open {
		left = append(left, p)
	}
	slices.SortFunc(left, func(a, b *Pending) int { return int(a.op.ID - b.op.ID) })
	for _, p := range left {
		r.finish(p, Lost(), now)
	}
	if r.out == nil {
		return nil
	}
	return errors.Join(r.err, r.out.flush())
}

// write must be called with the lock held.
func (r *Recorder) write(rec record) {
	if r.out == nil || r.err != nil {
		return
	}
	r.err = r.out.write(rec)
}
