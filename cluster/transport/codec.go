package transport

import (
	"errors"
	"fmt"
	"time"

	"github.com/fxamacker/cbor/v2"

	"catbird/conversation"
	"catbird/persistence"
)

// The types below number the fields of a message. Never reuse a number that has appeared in a
// release. A field of a request is omitted if it has its zero value, so that earlier versions refuse
// only the requests that use it. Commands declare their own fields; see [conversation.Command].

// requestMessage is a Request. C is the command when it is sent, and encoded when it is received.
type requestMessage[C any] struct {
	Request
	Timeout time.Duration     `cbor:"8,keyasint,omitzero"` // time left until the deadline; 0 if there is none
	Change  *changeMessage[C] `cbor:"9,keyasint,omitzero"`
}

// changeMessage is a conversation.Request. Its conversation and caller are those
// of the requestMessage.
type changeMessage[C any] struct {
	ID      string          `cbor:"1,keyasint,omitzero"`
	Key     string          `cbor:"2,keyasint,omitzero"`
	Digest  []byte          `cbor:"3,keyasint,omitzero"`
	Retry   bool            `cbor:"4,keyasint,omitzero"`
	Op      conversation.Op `cbor:"5,keyasint,omitzero"`
	Command C               `cbor:"6,keyasint,omitzero"`

	RemovedDevices []string `cbor:"7,keyasint,omitempty"`
}

type responseMessage struct {
	Status   Status             `cbor:"1,keyasint"`
	Epoch    int64              `cbor:"2,keyasint,omitempty"`
	Result   *resultMessage     `cbor:"3,keyasint,omitempty"`
	Refusal  *errorMessage      `cbor:"4,keyasint,omitempty"`
	Accepted []string           `cbor:"5,keyasint,omitempty"`
	Owner    *persistence.Owner `cbor:"6,keyasint,omitempty"`
}

type resultMessage struct {
	ID    string `cbor:"1,keyasint,omitempty"`
	Epoch int64  `cbor:"2,keyasint,omitempty"`
	Seq   int64  `cbor:"3,keyasint,omitempty"`
	At    int64  `cbor:"4,keyasint"` // microseconds since 1970
}

type errorMessage struct {
	Code       conversation.Code `cbor:"1,keyasint"`
	Message    string            `cbor:"2,keyasint,omitempty"`
	Expected   int64             `cbor:"3,keyasint,omitempty"`
	Current    int64             `cbor:"4,keyasint,omitempty"`
	Reason     string            `cbor:"5,keyasint,omitempty"`
	RetryAfter time.Duration     `cbor:"6,keyasint,omitempty"`
}

var (
	encoding = must(cbor.EncOptions{}.UserBufferEncMode())
	decoding = must(cbor.DecOptions{}.DecMode())
	// strictDecoding is for requests. It fails on a field that this version does not have.
	strictDecoding = must(cbor.DecOptions{ExtraReturnErrors: cbor.ExtraDecErrorUnknownField}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // the options above are invalid
	}
	return v
}

// newRequestMessage returns r as it is sent. timeout is the time to the deadline, or 0 if there is
// none.
func newRequestMessage(r *Request, timeout time.Duration) *requestMessage[any] {
	m := &requestMessage[any]{Request: *r, Timeout: timeout}
	if c := r.Change; c != nil {
		m.Convo, m.Caller = c.Convo, c.Caller
		m.Change = &changeMessage[any]{ID: c.ID, Key: c.Key, Digest: c.Digest, Retry: c.Retry, RemovedDevices: c.RemovedDevices, Command: c.Command}
		if c.Command != nil {
			m.Change.Op = c.Command.Op()
		}
	}
	return m
}

// decodeRequest returns a request and the time that it may take. It fails unless this version
// supports every part of the request. The result does not refer to body.
func decodeRequest(body []byte) (r Request, timeout time.Duration, err error) {
	var m requestMessage[encoded]
	if err := strictDecoding.Unmarshal(body, &m); err != nil {
		return Request{}, 0, err
	}
	r, timeout = m.Request, maxDuration
	if m.Timeout > 0 {
		timeout = min(m.Timeout, maxDuration)
	}
	c := m.Change
	if c == nil {
		return r, timeout, nil
	}
	declaration, ok := conversation.CommandOf(c.Op)
	if !ok {
		return Request{}, 0, fmt.Errorf("unknown command %q", c.Op)
	}
	command, err := declaration.Decode(c.Command, strictDecoding.Unmarshal)
	if err != nil {
		return Request{}, 0, err
	}
	r.Convo, r.Caller = "", ""
	r.Change = &conversation.Request{ID: c.ID, Convo: m.Convo, Caller: m.Caller, Key: c.Key, Digest: c.Digest, Retry: c.Retry, RemovedDevices: c.RemovedDevices, Command: command}
	return r, timeout, nil
}

func newResponseMessage(r *Response) *responseMessage {
	m := &responseMessage{Status: r.Status, Epoch: r.Epoch, Refusal: (*errorMessage)(r.Refusal), Accepted: r.Accepted}
	if r.Result != (conversation.Result{}) {
		m.Result = &resultMessage{ID: r.Result.ID, Epoch: r.Result.Epoch, Seq: r.Result.Seq, At: r.Result.At.UnixMicro()}
	}
	if r.Owner != (persistence.Owner{}) {
		m.Owner = &r.Owner
	}
	return m
}

var errMalformed = errors.New("malformed message")

func decodeResponse(body []byte) (Response, error) {
	var m responseMessage
	if err := decoding.Unmarshal(body, &m); err != nil {
		return Response{}, fmt.Errorf("decoding a response: %w", err)
	}
	if m.Status < Served || m.Status > statusUnsupported || m.Status == Refused && m.Refusal == nil {
		return Response{}, fmt.Errorf("decoding a response: %w: %s", errMalformed, m.Status)
	}
	r := Response{Status: m.Status, Epoch: m.Epoch, Refusal: (*conversation.Error)(m.Refusal), Accepted: m.Accepted}
	if m.Result != nil {
		r.Result = conversation.Result{ID: m.Result.ID, Epoch: m.Result.Epoch, Seq: m.Result.Seq, At: time.UnixMicro(m.Result.At).UTC()}
	}
	if m.Owner != nil {
		r.Owner = *m.Owner
	}
	return r, nil
}
