package transport

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"catbird/conversation"
	"catbird/persistence"
)

// Request is a request from one node to another. The deadline of the context is sent
// as the remaining time, so the clocks of the nodes need not agree.
type Request struct {
	// Change is a change to execute, with the verified caller. nil queries the current
	// epoch. It must not be modified after it was passed to Call, not even after Call
	// has returned.
	Change *conversation.Request `cbor:"-"`
	// Convo and Caller, the caller's verified identity, belong to an epoch query.
	Convo  string `cbor:"1,keyasint,omitempty"`
	Caller string `cbor:"2,keyasint,omitempty"`
	// If MustServe is true, the receiver must serve the conversation even if its ring assigns it
	// to another node, because a claim or a lease names the receiver as the owner.
	MustServe bool `cbor:"3,keyasint,omitempty"`
	// Offer and Preload hand conversations over, without the fields above. The response to
	// Offer lists those that the receiver accepts, because its own ring assigns them to
	// it. Preload lists conversations that the sender has released and the receiver should load.
	Offer   []string `cbor:"4,keyasint,omitempty"`
	Preload []string `cbor:"5,keyasint,omitempty"`
	// RequestID is the id of the client's request, for logs. It may be empty.
	RequestID string `cbor:"6,keyasint,omitempty"`
	// Traceparent is the W3C traceparent header. It may be empty.
	Traceparent string `cbor:"7,keyasint,omitempty"`
}

// sampled reports whether the trace that r belongs to is recorded: whether the
// lowest bit of its traceparent's last hexadecimal digit is set.
func (r *Request) sampled() bool {
	const length = len("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
	return len(r.Traceparent) == length && strings.IndexByte("13579bdf", r.Traceparent[length-1]) >= 0
}

// ConvoID returns the conversation that r is about.
func (r *Request) ConvoID() string {
	if r.Change != nil {
		return r.Change.Convo
	}
	return r.Convo
}

// Response is the result of a Request.
type Response struct {
	Status Status
	// If Status is Served, Result holds the result of a change, or Epoch the result of an epoch
	// query.
	Result conversation.Result
	Epoch  int64
	// Refusal is set if Status is Refused.
	Refusal *conversation.Error
	// Accepted lists the conversations of an Offer that the node accepts.
	Accepted []string
	// Owner is set if Status is NotOwner and the owner is known.
	Owner persistence.Owner
}

// Status is the outcome of a request.
type Status uint8

// The outcomes of a request.
const (
	// Served means that the request succeeded.
	Served Status = iota + 1
	// Refused means that the request was refused, for the reason in Refusal.
	Refused
	// NotOwner means that the node does not own the conversation.
	NotOwner
	// Moving means that the conversation is moving to or from the node. The caller should retry
	// shortly.
	Moving

	// Call returns errors for these.
	statusBusy
	statusUnsupported
)

// String returns the status as metrics and logs name it.
func (s Status) String() string {
	if s < Served || s > statusUnsupported {
		return fmt.Sprintf("status %d", uint8(s))
	}
	return outcomeNames[s-Served]
}

// Errors of Call, besides [persistence.ErrOutcomeUnknown]. They are wrapped together
// with their cause, such as the error of the context.
var (
	// ErrUnreachable means that the request was not delivered, so the node has certainly not acted
	// on it.
	ErrUnreachable = errors.New("node unreachable")
	// ErrBusy means that too many requests are in progress, here or at the other node. The other
	// node has certainly not acted on this one.
	ErrBusy = errors.New("node busy")
	// ErrClosed means that the client was closed.
	ErrClosed = errors.New("client closed")
	// ErrUnsupported accompanies ErrUnreachable if the other node runs a version that does not
	// support all of the request. Repeating the call does not help.
	ErrUnsupported = errors.New("the version of the node does not support this request")
)

// Handler serves the requests of other nodes. Its methods are called concurrently.
type Handler interface {
	// Serve executes a request. ctx is canceled at the caller's deadline, when the
	// caller gives up, and when its connection is lost; Serve must return soon
	// after that.
	Serve(ctx context.Context, r Request) Response
	// TryEpoch answers an epoch query from memory. If ok is false, Serve handles the query. Queries
	// that belong to a sampled trace always go to Serve. TryEpoch must not block, because the next
	// request of the stream is read after it returns.
	TryEpoch(convo, caller string) (r Response, ok bool)
}
