package linearizability

import (
	"time"

	"catbird/conversation"
)

// Kind is the kind of an operation, named after the endpoint.
type Kind string

// The kinds of operations.
const (
	GetEpoch    Kind = "getEpoch"
	GetMessages Kind = "getMessages"
	SendMessage Kind = "sendMessage"
	Commit      Kind = "commit"
	AddMembers  Kind = "addMembers"
	LeaveConvo  Kind = "leaveConvo"
	// ReplaceConvo has the id of the new conversation as its payload.
	ReplaceConvo Kind = "replaceConvo"
	// ReadLog is not a request. It is the whole log as stored in the database at some time between
	// Call and Return. Recorded at the end, it shows the outcome of all requests without a
	// response.
	ReadLog Kind = "log"
)

// changes reports whether operations of this kind change a conversation.
func (k Kind) changes() bool { return k != GetEpoch && k != GetMessages && k != ReadLog }

// appends reports whether operations of this kind add a row to the log.
func (k Kind) appends() bool { return k.changes() && k != ReplaceConvo }

// Op is one attempt of a request. Each retry is another Op.
type Op struct {
	// ID is the number of the operation, from 1. The Recorder sets it.
	ID int64 `json:"id"`
	// Client is the number of the client, from 0. Operations of one client do not overlap. It is
	// informational.
	Client int    `json:"client"`
	Node   string `json:"node"` // the node that received the request; informational
	Convo  string `json:"convo"`
	Caller string `json:"caller"` // a DID
	Kind   Kind   `json:"kind"`

	Input  Input  `json:"input"`
	Output Output `json:"output"`

	// Call is the time just before the request was sent, and Return just after its response was
	// read, on the Recorder's monotonic clock. If the outcome is unknown, the request may take
	// effect after Return.
	Call   time.Duration `json:"call"`
	Return time.Duration `json:"return"`
}

// Input is the content of a request. Only the fields of its kind are set.
type Input struct {
	// Epoch is the epoch of a message, or expectedEpoch of a change. nil: the change applies to any
	// epoch.
	Epoch *int64 `json:"epoch,omitempty"`
	// DIDs are the accounts to add, or the one to remove. LeaveConvo without DIDs removes the caller.
	DIDs []string `json:"dids,omitempty"`
	// Payload is the message or commit, or a digest of it. "" is a change without a commit. If each
	// request of a conversation has a different payload, the outcome of requests without a response
	// can be read from pages, which makes the check much faster.
	Payload string `json:"payload,omitempty"`
	// Key is the idempotency key.
	Key string `json:"key,omitempty"`
	// Since is sinceSeq of getMessages; nil: the newest page.
	Since *int64 `json:"since,omitempty"`
	// Limit is the requested length of a page, 1 to 100; 0: the default.
	Limit int `json:"limit,omitempty"`
}

// Outcome is what a client knows about the effect of its request.
type Outcome string

// The possible outcomes.
const (
	// Succeeded requests took effect between Call and Return.
	Succeeded Outcome = "succeeded"
	// Refused requests had no effect, for the reason in Code, which was true at some time between
	// Call and Return.
	Refused Outcome = "refused"
	// Failed requests had no effect, for a reason that is not part of the conversation's state.
	Failed Outcome = "failed"
	// Unknown requests take effect at some time after Call, or never.
	Unknown Outcome = "unknown"
)

// Output is the content of a response.
type Output struct {
	Outcome Outcome           `json:"outcome"`
	Code    conversation.Code `json:"code,omitempty"` // the error code, if there was an error response

	// Epoch is the epoch in the response: the current one, or that of the new message or commit.
	Epoch int64 `json:"epoch,omitempty"`
	// Seq is the sequence number of the new message or commit, or lastSeq of a page. 0: it is not
	// in the response.
	Seq int64 `json:"seq,omitempty"`
	// MessageID is the id of a new message; "": it is not in the response.
	MessageID string `json:"messageId,omitempty"`
	// Rows are a page of the log.
	Rows []Row `json:"rows,omitempty"`
}

// Row is one row of a page of the log.
type Row struct {
	ID      string            `json:"id"`
	Kind    conversation.Kind `json:"kind"`
	Sender  string            `json:"sender"`
	Epoch   int64             `json:"epoch"`
	Seq     int64             `json:"seq"`
	Payload string            `json:"payload"` // as Input.Payload
}

// Refusal returns the output for an error response. The code determines whether the outcome is
// Refused, Failed or Unknown. current is the epoch in an EpochMismatch, and otherwise 0.
func Refusal(code conversation.Code, current int64) Output {
	return Output{Outcome: outcomeOf(code), Code: code, Epoch: current}
}

// Lost returns the output of a request without a valid response.
func Lost() Output { return Output{Outcome: Unknown} }

func outcomeOf(code conversation.Code) Outcome {
	switch code {
	case "", conversation.OutcomeUnknown:
		return Unknown
	case conversation.NotMember, conversation.NotAuthorized, conversation.ConvoNotFound,
		conversation.EpochMismatch, conversation.AlreadyMember, conversation.TargetNotMember, conversation.IdempotencyConflict,
		conversation.ConvoReplaced:
		return Refused
	}
	return Failed
}

// Convo is the state of a conversation before the first operation. Rows is its log.
type Convo struct {
	ID      string   `json:"id"`
	Creator string   `json:"creator"`
	Members []string `json:"members"` // including the creator; all joined at the same time
	Epoch   int64    `json:"epoch,omitempty"`
	Rows    []Row    `json:"rows,omitempty"` // all rows so far, from seq 1
}

// OwnershipInterval is a period in which a node is known to have served a conversation from memory
// under one fence. The node may have begun before From and ended after To. If a single request to
// the node showed its ownership, From is the end of the request and To its beginning.
type OwnershipInterval struct {
	Convo   string        `json:"convo"`
	Node    string        `json:"node"`
	Session string        `json:"session,omitempty"` // if known
	Fence   int64         `json:"fence"`
	From    time.Duration `json:"from"`
	To      time.Duration `json:"to"`
}

// History is everything that was recorded in a run.
type History struct {
	Convos    []Convo
	Ops       []Op
	Ownership []OwnershipInterval
}
