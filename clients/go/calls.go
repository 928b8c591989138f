package catbird

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"catbird/conversation"
)

// eventResult is the kind of event that ends a call. Next does not return it.
const eventResult = "result"

// ErrNoCalls means that a connection takes no calls: it is not ready yet, has ended, or was not opened
// with [WithCalls].
var ErrNoCalls = errors.New("catbird: the connection takes no calls")

// call is a request in a frame.
type call struct {
	ID      int64  `json:"id,omitempty"`
	Method  string `json:"method"`
	ConvoID string `json:"convoId"`
	Seq     *int64 `json:"seq,omitempty"`
	Payload *Bytes `json:"payload,omitempty"`
}

type result struct {
	ID     int64             `json:"id"`
	Status int               `json:"status"`
	Name   conversation.Code `json:"error"`
	Detail string            `json:"detail"`
}

// calls are the calls of one connection.
type calls struct {
	offered atomic.Bool
	writing sync.Mutex
	closing sync.Once
	closed  chan struct{}

	mu      sync.Mutex
	lastID  int64
	pending map[int64]chan<- result
}

// UpdateRead is like [Caller.UpdateRead], but makes one attempt over the connection. It returns when the mark is
// stored, which can take a quarter of a second. After an error, send the read mark again with [Caller.UpdateRead].
// Another goroutine must call Next meanwhile. UpdateRead is safe for concurrent use.
func (e *Events) UpdateRead(ctx context.Context, convoID string, seq int64) error {
	id, done := e.calls.begin()
	defer e.calls.forget(id)
	if err := e.send(call{ID: id, Method: "updateRead", ConvoID: convoID, Seq: &seq}); err != nil {
		return err
	}
	select {
	case r := <-done:
		if r.Status != http.StatusOK {
			return &Error{Endpoint: "updateRead", Status: r.Status, Name: r.Name, Message: r.Detail}
		}
		return nil
	case <-e.calls.closed:
		return ErrNoCalls
	case <-ctx.Done():
		return fmt.Errorf("updateRead: %w", context.Cause(ctx))
	}
}

// SendEphemeral is like [Caller.SendEphemeral], but does not wait for the server, so it reports no
// refusal. This connection does not receive the payload. SendEphemeral is safe for concurrent use.
func (e *Events) SendEphemeral(convoID string, payload []byte) error {
	if len(payload) > maxEphemeral { // the server might close the connection if it got a larger payload
		return &Error{Endpoint: "sendEphemeral", Status: http.StatusRequestEntityTooLarge, Name: conversation.MessageTooLarge}
	}
	return e.send(call{Method: "sendEphemeral", ConvoID: convoID, Payload: (*Bytes)(&payload)})
}

const maxEphemeral = 4 << 10 // bytes

func (e *Events) send(c call) error {
	if !e.calls.offered.Load() {
		return ErrNoCalls
	}
	text, err := json.Marshal(c)
	if err != nil {
		return fmt.Errorf("encode %s: %w", c.Method, err)
	}
	e.calls.writing.Lock()
	defer e.calls.writing.Unlock()
	err = errors.Join(e.ws.SetWriteDeadline(time.Now().Add(controlTimeout)), e.ws.WriteMessage(websocket.TextMessage, text))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoCalls, err)
	}
	return nil
}

// begin returns the id of a new call, and the channel for its result.
func (c *calls) begin() (int64, <-chan result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	done := make(chan result, 1)
	c.lastID++
	c.pending[c.lastID] = done
	return c.lastID, done
}

func (c *calls) forget(id int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.pending, id)
}

func (c *calls) settle(r result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if done := c.pending[r.ID]; done != nil {
		done <- r
		delete(c.pending, r.ID)
	}
}

func (c *calls) close() {
	c.offered.Store(false)
	c.closing.Do(func() { close(c.closed) })
}
