package events

import (
	"time"

	"catbird/conversation"
)

// Kind is the kind of an event, as in the API.
type Kind string

// The kinds of events.
const (
	Ready       Kind = "ready"       // all changes stored from now on will be sent
	Message     Kind = "message"     // a new row of the log
	Changed     Kind = "changed"     // the log has rows up to Seq that were not sent
	Convo       Kind = "convo"       // members or other properties of a conversation have changed
	Welcome     Kind = "welcome"     // the account was added and has a welcome
	Read        Kind = "read"        // another device has read up to Seq
	Ephemeral   Kind = "ephemeral"   // a member sent a payload that is not stored
	Reconnect   Kind = "reconnect"   // the connection is closing; reconnect after Event.After
	Heartbeat   Kind = "heartbeat"   // the connection is alive
	Devices     Kind = "devices"     // the account has a new device, one has replaced its key packages, or a history request has changed
	Bookmark    Kind = "bookmark"    // a device of the account has stored a bookmark
	Preferences Kind = "preferences" // the account has changed its preferences for a conversation, such as mute
	Links       Kind = "links"       // the account's invitation links or their requests have changed
	Result      Kind = "result"      // a call of this subscription has ended
)

// MaxCiphertext is the size of the largest ciphertext that an event includes, in bytes.
const MaxCiphertext = 64 << 10

// Event is what a subscriber receives.
type Event struct {
	Kind       Kind
	Convo      string
	Epoch, Seq int64

	// MembersOnly is set for a Convo event that stands for one change of members or devices, and nothing else.
	MembersOnly bool

	Calls   bool     // for Ready: the client may send calls
	Outcome *Outcome // for Result

	Row     *conversation.Row // for Message; has no ciphertext if Large is set
	Large   bool              // the ciphertext has more than MaxCiphertext bytes
	Sender  string            // for Ephemeral
	Payload []byte            // for Ephemeral
	After   time.Duration     // for Reconnect; for Ready, the interval of heartbeats, or 0 if there are none
	Spread  time.Duration     // for Ready: over this time, clients should return if the connection breaks
	Now     time.Time         // for Ready: the time of the node; zero if subscriptions share the event
}
