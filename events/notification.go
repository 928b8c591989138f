package events

import (
	"bytes"
	"fmt"
	"time"

	"github.com/fxamacker/cbor/v2"

	"catbird/conversation"
)

// notification is a message to other nodes about a conversation. Exactly one of the
// groups below is set.
type notification struct {
	Convo string `cbor:"1,keyasint,omitempty"`
	// Database is the sender's identity of the database, or 0; see [Hub.SetDatabase].
	Database uint64 `cbor:"17,keyasint,omitempty"`

	// A stored write.
	Rev     int64    `cbor:"2,keyasint,omitempty"`
	Epoch   int64    `cbor:"3,keyasint,omitempty"`
	Seq     int64    `cbor:"4,keyasint,omitempty"`
	Rows    []row    `cbor:"5,keyasint,omitempty"`
	Members []member `cbor:"6,keyasint,omitempty"`  // members who joined or left
	Updated bool     `cbor:"13,keyasint,omitempty"` // devices or other properties have changed
	Devices bool     `cbor:"18,keyasint,omitempty"` // with Updated: only devices have changed
	// The epoch and seq before the write.
	BaseEpoch int64 `cbor:"15,keyasint,omitempty"`
	BaseSeq   int64 `cbor:"16,keyasint,omitempty"`

	// An event for the subscribers of one account. Kind is Convo or Welcome if the account has
	// joined, or Read if it has read up to Seq.
	DID  string `cbor:"7,keyasint,omitempty"`
	Kind Kind   `cbor:"8,keyasint,omitempty"`

	// Session is set with DID. It is the hash of an access token that was deleted.
	Session []byte `cbor:"12,keyasint,omitempty"`

	// Accepted is set with DID. It reports that the account has accepted Convo.
	Accepted bool `cbor:"14,keyasint,omitempty"`

	// An ephemeral payload, which a member sent while the conversation was at Rev.
	Sender  string `cbor:"10,keyasint,omitempty"`
	Payload []byte `cbor:"11,keyasint,omitempty"`

	// Origin is set with a read mark or a payload that a subscription has sent as a call. It identifies that
	// subscription.
	Origin uint64 `cbor:"19,keyasint,omitempty"`

	// Compare reports that a notification for Convo may have been lost. If Convo is empty, any
	// conversation may be affected.
	Compare bool `cbor:"9,keyasint,omitempty"`
}

// row is a conversation.Row without the fields that clients do not receive.
type row struct {
	ID         string            `cbor:"1,keyasint"`
	Sender     string            `cbor:"2,keyasint,omitempty"`
	Kind       conversation.Kind `cbor:"3,keyasint"`
	Epoch      int64             `cbor:"4,keyasint,omitempty"`
	Seq        int64             `cbor:"5,keyasint"`
	Ciphertext []byte            `cbor:"6,keyasint"`
	At         int64             `cbor:"7,keyasint"` // in microseconds since 1970
	EmbedType  string            `cbor:"8,keyasint,omitempty"`
	EmbedURI   string            `cbor:"9,keyasint,omitempty"`
	Large      bool              `cbor:"10,keyasint,omitempty"`
	Silent     bool              `cbor:"11,keyasint,omitempty"`
}

// member is a member whose membership has changed.
type member struct {
	DID     string `cbor:"1,keyasint"`
	Joined  bool   `cbor:"2,keyasint,omitempty"`
	LeftSeq int64  `cbor:"3,keyasint,omitempty"` // the last seq that a former member may read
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

// notificationOf describes a stored write.
func notificationOf(wb *conversation.WriteBatch) notification {
	n := notification{
		Convo: wb.Convo, Rev: wb.Rev, Epoch: wb.Epoch, Seq: wb.Seq, BaseEpoch: wb.Base.Epoch, BaseSeq: wb.Base.Seq,
		Updated: wb.ReplacedBy != "", Rows: make([]row, len(wb.Rows)),
	}
	for i := range wb.Rows {
		r := &wb.Rows[i]
		n.Rows[i] = row{
			ID: r.ID, Sender: r.Sender, Kind: r.Kind, Epoch: r.Epoch, Seq: r.Seq, Ciphertext: r.Ciphertext,
			At: r.At.UnixMicro(), EmbedType: r.EmbedType, EmbedURI: r.EmbedURI, Silent: r.Silent,
		}
		if len(r.Ciphertext) > MaxCiphertext {
			n.Rows[i].Ciphertext, n.Rows[i].Large = nil, true
		}
	}
	for _, m := range wb.Members {
		n.Members = append(n.Members, member{DID: m.DID, Joined: m.Joined, LeftSeq: m.LeftSeq})
	}
	return n
}

// event returns the event for a row.
func (r *row) event(convo string) Event {
	return Event{Kind: Message, Convo: convo, Epoch: r.Epoch, Seq: r.Seq, Large: r.Large, Row: &conversation.Row{
		ID: r.ID, Sender: r.Sender, Kind: r.Kind, Epoch: r.Epoch, Seq: r.Seq, Ciphertext: r.Ciphertext,
		At: time.UnixMicro(r.At).UTC(), EmbedType: r.EmbedType, EmbedURI: r.EmbedURI, Silent: r.Silent,
	}}
}

// size returns the approximate size of n in memory, in bytes.
func (n *notification) size() int {
	size := 256 + 64*len(n.Members) + len(n.Payload)
	for i := range n.Rows {
		size += 256 + len(n.Rows[i].Ciphertext)
	}
	return size
}

// channel returns the channel for n.
func (n *notification) channel() string {
	switch {
	case n.DID != "":
		return accountChannel(n.DID)
	case n.Convo != "":
		return convoChannel(n.Convo)
	default:
		return allChannel
	}
}

const allChannel = "all"

func accountChannel(did string) string { return "account:" + did }
func convoChannel(convo string) string { return "convo:" + convo }

// encode appends n to b and returns that part of b.
func (n *notification) encode(b *bytes.Buffer) ([]byte, error) {
	start := b.Len()
	if err := encoding.MarshalToBuffer(n, b); err != nil {
		return nil, fmt.Errorf("encoding a notification: %w", err)
	}
	return b.Bytes()[start:], nil
}

func decode(b []byte) (*notification, error) {
	n := &notification{}
	if err := decoding.Unmarshal(b, n); err != nil {
		return nil, fmt.Errorf("decoding a notification: %w", err)
	}
	return n, nil
}
