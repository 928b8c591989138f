package transport

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"catbird/conversation"
	"catbird/persistence"
)

// The types below number the fields of a message. Never reuse a number that has appeared in a
// release. Some types mirror a type of another package and are converted to it, so adding a field
// to only one of them is a compile error.

type requestMessage struct {
	Request
	Timeout time.Duration  `cbor:"8,keyasint,omitempty"` // time left until the deadline; 0 if there is none
	Change  *changeMessage `cbor:"9,keyasint,omitempty"`
}

// changeMessage is a conversation.Request. Its conversation and caller are those
// of the requestMessage.
type changeMessage struct {
	ID     string `cbor:"1,keyasint,omitempty"`
	Key    string `cbor:"2,keyasint,omitempty"`
	Digest []byte `cbor:"3,keyasint"`
	Retry  bool   `cbor:"4,keyasint,omitempty"`
	// The command is one of these.
	AddMembers *addMembersMessage `cbor:"5,keyasint,omitempty"`
	Leave      *leaveMessage      `cbor:"6,keyasint,omitempty"`
	Commit     *commitMessage     `cbor:"7,keyasint,omitempty"`
	Send       *sendMessage       `cbor:"8,keyasint,omitempty"`
	Replace    *replaceMessage    `cbor:"9,keyasint,omitempty"`
}

type replaceMessage struct {
	NewConvo string `cbor:"1,keyasint"`
}

type addMembersMessage struct {
	DIDs          []string                     `cbor:"1,keyasint"`
	Commit        []byte                       `cbor:"2,keyasint"`
	Welcome       []byte                       `cbor:"3,keyasint"`
	KeyPackages   []conversation.KeyPackageRef `cbor:"4,keyasint"` // encoded with field names
	ExpectedEpoch *int64                       `cbor:"5,keyasint"`
	GroupInfo     []byte                       `cbor:"6,keyasint"`
}

type leaveMessage struct {
	Target        string `cbor:"1,keyasint,omitempty"`
	Commit        []byte `cbor:"2,keyasint"`
	ExpectedEpoch *int64 `cbor:"3,keyasint"`
	GroupInfo     []byte `cbor:"4,keyasint"`
}

type commitMessage struct {
	Commit        []byte `cbor:"1,keyasint"`
	ExpectedEpoch *int64 `cbor:"2,keyasint"`
	GroupInfo     []byte `cbor:"3,keyasint"`
}

type sendMessage struct {
	Ciphertext []byte `cbor:"1,keyasint"`
	Epoch      int64  `cbor:"2,keyasint,omitempty"`
	ClientID   string `cbor:"3,keyasint,omitempty"`
	EmbedType  string `cbor:"4,keyasint,omitempty"`
	EmbedURI   string `cbor:"5,keyasint,omitempty"`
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
	Code     conversation.Code `cbor:"1,keyasint"`
	Message  string            `cbor:"2,keyasint,omitempty"`
	Expected int64             `cbor:"3,keyasint,omitempty"`
	Current  int64             `cbor:"4,keyasint,omitempty"`
}

var (
	encoding = must(cbor.EncOptions{}.UserBufferEncMode())
	decoding = must(cbor.DecOptions{}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // the options above are invalid
	}
	return v
}

// newRequestMessage returns r as it is sent. timeout is the time to the deadline, or 0 if there is
// none.
func newRequestMessage(r *Request, timeout time.Duration) *requestMessage {
	m := &requestMessage{Request: *r, Timeout: timeout}
	if r.Change == nil {
		return m
	}
	m.Convo, m.Caller = r.Change.Convo, r.Change.Caller
	m.Change = &changeMessage{ID: r.Change.ID, Key: r.Change.Key, Digest: r.Change.Digest, Retry: r.Change.Retry}
	switch c := r.Change.Command.(type) {
	case conversation.AddMembers:
		m.Change.AddMembers = (*addMembersMessage)(&c)
	case conversation.Leave:
		m.Change.Leave = (*leaveMessage)(&c)
	case conversation.Commit:
		m.Change.Commit = (*commitMessage)(&c)
	case conversation.Replace:
		m.Change.Replace = (*replaceMessage)(&c)
	case conversation.Send:
		m.Change.Send = (*sendMessage)(&c)
	}
	return m
}

// request returns m as the handler receives it. A command that this version does
// not support is nil.
func (m *requestMessage) request() Request {
	r := m.Request
	if m.Change == nil {
		return r
	}
	r.Convo, r.Caller = "", ""
	r.Change = &conversation.Request{
		ID: m.Change.ID, Convo: m.Convo, Caller: m.Caller, Key: m.Change.Key, Digest: m.Change.Digest, Retry: m.Change.Retry,
	}
	switch c := m.Change; {
	case c.AddMembers != nil:
		r.Change.Command = conversation.AddMembers(*c.AddMembers)
	case c.Leave != nil:
		r.Change.Command = conversation.Leave(*c.Leave)
	case c.Commit != nil:
		r.Change.Command = conversation.Commit(*c.Commit)
	case c.Replace != nil:
		r.Change.Command = conversation.Replace(*c.Replace)
	case c.Send != nil:
		r.Change.Command = conversation.Send(*c.Send)
	}
	return r
}

// sampled reports whether the trace that m belongs to is recorded: whether the
// lowest bit of its traceparent's last hexadecimal digit is set.
func (m *requestMessage) sampled() bool {
	const length = len("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
	return len(m.Traceparent) == length && strings.IndexByte("13579bdf", m.Traceparent[length-1]) >= 0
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
