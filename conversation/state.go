package conversation

import "time"

// State is the part of a conversation's state that Decide needs. It is immutable: Decide
// returns a new one.
type State struct {
	// Epoch is the current MLS epoch, and Seq the number of the newest row of the log. Both
	// start at 0 and never decrease.
	Epoch, Seq int64
	// MLS reports that the conversation is an MLS group, because a commit, a message or the welcome
	// was an MLS message. From then on, only MLS commits change the epoch.
	MLS bool
	// Protected reports that the members and roles are part of the MLS state. It never changes back.
	Protected bool
	// Creator may remove other members. When the creator leaves, another member becomes the
	// creator.
	Creator string
	// Members are the active members.
	Members Members
	// ReplacedBy is the successor of a read-only conversation, otherwise "".
	ReplacedBy string
	// Direct names the two accounts of a direct conversation, who are equals.
	Direct Pair
	// Group is the group of a protected conversation, or nil until it is loaded; see [ErrNeedsGroup].
	Group *Group
}

// Kind is the kind of a row of the log.
type Kind string

// The kinds of rows, as in the API and in the database.
const (
	KindApp    Kind = "app"
	KindCommit Kind = "commit"
)

// ExpiresWithCommit is the expiry of a proposal. A commit can refer to the proposals of the epoch
// that it ends, so a store keeps them until it deletes that commit. The value is part of the
// database schema.
var ExpiresWithCommit = time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC)

// Row is one row of a conversation's log. Its id is that of the request that created it.
type Row struct {
	ID         string
	Sender     string
	Kind       Kind
	Epoch, Seq int64
	Ciphertext []byte
	At         time.Time
	Expires    time.Time // zero if the row never expires; see also ExpiresWithCommit
	EmbedType  string
	EmbedURI   string
	// ClientID is the client's msgId, "" for none.
	ClientID string
	Silent   bool // see [Send]
	// Evictable is that of the [Policy] for an application message.
	Evictable bool
	// KeptUntil is set for a disappearing message. Its tombstone stays from Expires until then.
	KeptUntil time.Time
	// Attachments are distinct ids of uploads. The store refuses the row unless it can have them all.
	Attachments []string
	// Digest is that of a keyed request whose fields the row does not all contain, otherwise nil.
	Digest []byte
}

// MemberChange records that one member joined, left, or both.
type MemberChange struct {
	DID string
	// If Joined is set, the member may read the log from JoinedSeq on. Later messages count as
	// unread.
	Joined    bool
	JoinedSeq int64
	AddedBy   string
	// If Left is set, the member is no longer active and may read the log up to LeftSeq. If Joined
	// is also set, the member joined and left again.
	Left    bool
	LeftSeq int64
	Removed bool // by another account
	At      time.Time
}

// Declined reports whether another account added the member, who left again in the same batch.
func (m *MemberChange) Declined() bool {
	return m.Joined && m.Left && Account(m.AddedBy) != Account(m.DID)
}

// Invited reports whether another account added the member, who then has to accept the
// conversation.
func (m *MemberChange) Invited() bool {
	return m.Joined && !m.Left && Account(m.AddedBy) != Account(m.DID)
}

// Welcome is a welcome message for the members that one change added.
type Welcome struct {
	Data       []byte
	Recipients []Recipient // at least one
	// Epoch and Seq are the position from which the recipients may read.
	Epoch, Seq int64
	At         time.Time
}

// Recipient is the addressee of a welcome: the device that published the key package or, if no key
// package is named, the account's default device (id "").
type Recipient struct {
	DID            string
	KeyPackageHash []byte // nil if no key package is named
	// Past reports that a later change of the same batch ended this period of membership.
	Past bool
}

// KeyPackageRef identifies a key package that a change consumes.
type KeyPackageRef struct {
	DID  string `cbor:"1,keyasint,omitzero"`
	Hash []byte `cbor:"2,keyasint,omitzero"` // SHA-256 of the key package's bytes
}

// Result is the result of a change. It is also the response to a repeated request.
type Result struct {
	ID         string
	Epoch, Seq int64
	At         time.Time
}

// IdempotencyRecord stores the result of a change for repeated requests. Changes need one
// if they have an idempotency key that their id does not contain, or no row in the log.
type IdempotencyRecord struct {
	ID       string
	Caller   string
	Endpoint Op
	Key      string // "" for none
	Digest   []byte
	Result   Result
	// Response is the complete response if Result does not suffice (createConvo).
	Response []byte
}

// Change is a change that Decide has accepted: what to store, and the result for the
// client once it is stored.
type Change struct {
	Row         *Row
	Members     []MemberChange
	Welcomes    []Welcome
	KeyPackages []KeyPackageRef
	GroupInfo   []byte       // of the epoch that the change starts
	Group       *StoredGroup // the new state of a protected group
	ReplacedBy  string
	Completes   Pair // set if the change makes a direct conversation live
	Record      *IdempotencyRecord
	Result      Result

	KeyPackageUses []KeyPackageUse // KeyPackages, counted by account

	InvitationLimits *InvitationLimits // nil unless the change adds members and the policy has limits
}

// ChangesEpochOrMembers reports whether the change affects the epoch or the members.
func (c *Change) ChangesEpochOrMembers() bool {
	return len(c.Members) > 0 || (c.Row != nil && c.Row.Kind == KindCommit)
}
