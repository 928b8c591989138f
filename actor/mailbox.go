package actor

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"

	"catbird/conversation"
	"catbird/persistence"
)

// message is a request in a mailbox.
type message struct {
	ctx  context.Context
	req  *conversation.Request // nil if the message only loads the conversation
	size int
	sent time.Time
	// begun is set once: by the actor when it starts processing the message, or by the
	// sender when it gives up.
	begun atomic.Bool
	// unknown is true if the change was sent to the database and may have been stored.
	unknown  bool
	response chan response // with a buffer of one
	span     trace.Span    // nil if the request is not traced
	inFlight *inFlight     // counts the message until it is answered or discarded
}

type response struct {
	result conversation.Result
	err    error
}

func newMessage(ctx context.Context, r *conversation.Request) *message {
	m := &message{ctx: ctx, req: r, sent: time.Now(), response: make(chan response, 1)}
	if r != nil {
		m.size = r.Command.Size()
	}
	return m
}

// begin reports whether the actor may process the message. It returns false if
// the sender has given up, which is safe because nothing has happened yet.
func (m *message) begin() bool {
	if m.ctx.Err() == nil && m.begun.CompareAndSwap(false, true) {
		return true
	}
	m.inFlight.remove(m)
	return false
}

// reply sends the response. Only the first call has an effect.
func (m *message) reply(res conversation.Result, err error) {
	select {
	case m.response <- response{res, err}:
		m.inFlight.remove(m)
	default:
	}
}

// replyError replies with err. If the change may have been stored, the error wraps ErrOutcomeUnknown.
func (m *message) replyError(err error) {
	if m.unknown && !errors.Is(err, persistence.ErrOutcomeUnknown) {
		err = errors.Join(persistence.ErrOutcomeUnknown, err)
	}
	m.reply(conversation.Result{}, err)
}

// await waits for the response, or until ctx is done.
func (m *message) await(ctx context.Context) (conversation.Result, error) {
	select {
	case r := <-m.response:
		return r.result, r.err
	case <-ctx.Done():
	}
	if m.begun.CompareAndSwap(false, true) {
		return conversation.Result{}, context.Cause(ctx)
	}
	select {
	case r := <-m.response:
		return r.result, r.err
	default:
		return conversation.Result{}, errors.Join(persistence.ErrOutcomeUnknown, context.Cause(ctx))
	}
}

// inFlight bounds the unanswered messages of the whole node, in number and in bytes.
type inFlight struct {
	messages, bytes       atomic.Int64
	maxMessages, maxBytes int64
}

// add returns false if the node is overloaded. An idle node accepts a message of
// any size.
func (f *inFlight) add(m *message) bool {
	messages, bytes := f.messages.Add(1), f.bytes.Add(int64(m.size))
	m.inFlight = f
	if messages > 1 && (messages > f.maxMessages || bytes > f.maxBytes) {
		f.remove(m)
		return false
	}
	return true
}

func (f *inFlight) remove(m *message) {
	f.messages.Add(-1)
	f.bytes.Add(-int64(m.size))
}

// mailbox is the queue of one actor, bounded in number and in bytes. The actor's
// lock guards it.
type mailbox struct {
	messages []*message
	bytes    int
}

// put returns false if the mailbox is full. An empty mailbox accepts a message of
// any size.
func (b *mailbox) put(m *message, maxMessages, maxBytes int) bool {
	if len(b.messages) > 0 && (len(b.messages) >= maxMessages || b.bytes+m.size > maxBytes) {
		return false
	}
	b.messages = append(b.messages, m)
	b.bytes += m.size
	return true
}

// take removes and returns the next messages, as many as fit into one append.
func (b *mailbox) take(maxRows, maxBytes int) []*message {
	n, size := 0, 0
	for n < len(b.messages) && n < maxRows {
		s := b.messages[n].size
		if n > 0 && size+s > maxBytes {
			break
		}
		size += s
		n++
	}
	b.bytes -= size
	taken := b.messages[:n:n]
	if n == len(b.messages) {
		b.messages = nil
		return taken
	}
	taken = slices.Clone(taken)
	clear(b.messages[:n]) // the rest of the array stays in use
	b.messages = b.messages[n:]
	return taken
}
