package transport

import (
	"context"
	"errors"
	"fmt"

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
	// MustServe: the receiver must serve the conversation even if its ring assigns it
	// to another node, because a claim or a lease names the receiver as the owner.
	MustServe bool `cbor:"3,keyasint,omitempty"`
	// Offer and Take hand conversations over, without the fields above. The response to
	// Offer lists those that the receiver accepts, because its own ring assigns them to
	// it. Take lists conversations that have been released since, for the receiver to
	// load.
	Offer []string `cbor:"4,keyasint,omitempty"`
	Take  []string `cbor:"5,keyasint,omitempty"`
	// RequestID is the id of the client's request, for logs; "" for none.
	RequestID string `cbor:"6,keyasint,omitempty"`
	// Traceparent is the W3C trace context's header, "" for none.
	Traceparent string `cbor:"7,keyasint,omitempty"`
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
	// With Served, Result is the result of a change, and Epoch that of an epoch query.
	Result conversation.Result
	Epoch  int64
	// Refusal is set with Refused.
	Refusal *conversation.Error
	// Accepted lists the conversations of an Offer that the node accepts.
	Accepted []string
	// Owner is set with NotOwner, if the owner is known.
	Owner persistence.Owner
}

// Status is the outcome of a request.
type Status uint8

// The outcomes of a request.
const (
	// Served: the request was carried out.
	Served Status = iota + 1
	// Refused: the request was refused, for the reason in Refusal.
	Refused
	// NotOwner: the node does not own the conversation.
	NotOwner
	// Moving: the conversation is moving to or from this node; try again in a
	// moment.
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
	// ErrUnreachable: the node has certainly not acted on the request.
	ErrUnreachable = errors.New("node unreachable")
	// ErrBusy: too many requests are in progress, here or at the other node. It has
	// certainly not acted on this one.
	ErrBusy = errors.New("node busy")
	// ErrClosed: the client was closed.
	ErrClosed = errors.New("client closed")

	errUnsupported = errors.New("the version of the node does not support this request")
)

// Handler serves the requests of other nodes. Its methods are called from many
// goroutines at once.
type Handler interface {
	// Serve carries out a request. ctx ends with the caller's deadline, when the
	// caller gives up, and when its connection is lost; Serve must return soon
	// after that.
	Serve(ctx context.Context, r Request) Response
	// TryEpoch answers an epoch query from memory. If ok is false, Serve is called for
	// the query, and also if the query belongs to a trace that is recorded. TryEpoch must
	// not block, because the next request of the connection is read after it returns.
	TryEpoch(convo, caller string) (r Response, ok bool)
}
