package conversation

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Op is the name of an operation in logs, metrics and the database.
type Op string

// The operations on a conversation.
const (
	OpCreate      Op = "create_convo"
	OpAddMembers  Op = "add_members"
	OpLeave       Op = "leave_convo"
	OpCommit      Op = "commit"
	OpSend        Op = "send_message"
	OpReplace     Op = "replace_convo"
	OpGetEpoch    Op = "get_epoch"
	OpGetMessages Op = "get_messages"

	OpPublishKeyPackage Op = "publish_key_package"
)

// Command is a change that a client requests: [AddMembers], [Leave], [Commit], [Send] or
// [Replace].
//
// A command is a struct, followed by a call of declare. Each field has the tag
// cbor:"N,keyasint,omitzero", where N is its number in calls between nodes. Never change or reuse a
// released number. The zero value of a new field must mean the earlier behavior: it is not sent, so
// a node of an earlier version serves the request. That node refuses any other value.
type Command interface {
	Op() Op
	// Size returns the approximate size in bytes.
	Size() int
	// Validate checks everything that does not depend on the conversation. It returns an
	// *Error.
	Validate() error

	decide(env Env, convo string, s State, r *Request) (Change, State, error)
}

// Request is a command with its caller, its conversation, and the ids that prevent a retry
// from being stored twice.
type Request struct {
	// ID is the id of the change. The node that receives the request creates it, and every
	// retry has the same one.
	ID     string
	Convo  string
	Caller string
	// Key is the client's idempotency key, "" for none. It is unique for each caller,
	// operation and conversation.
	Key string
	// Digest detects the reuse of a key with a different body; see [Request.BodyDigest].
	Digest []byte
	// Retry reports that an earlier attempt may have been stored, so ID must be looked up before
	// the request is refused.
	Retry bool
	// RemovedDevices are the ids of the caller's devices that were removed and have not registered
	// again. An application message does not need them.
	RemovedDevices []string
	Command        Command
}

// BodyDigest returns Digest, or computes it if it is nil.
func (r *Request) BodyDigest() []byte {
	if r.Digest == nil && r.Command != nil {
		return DigestOf(r.Command)
	}
	return r.Digest
}

// AddMembers adds members to a conversation. An MLS group requires a commit.
type AddMembers struct {
	DIDs          []string        `cbor:"1,keyasint,omitzero"`
	Commit        []byte          `cbor:"2,keyasint,omitzero"` // optional
	Welcome       []byte          `cbor:"3,keyasint,omitzero"` // optional
	KeyPackages   []KeyPackageRef `cbor:"4,keyasint,omitzero"`
	ExpectedEpoch *int64          `cbor:"5,keyasint,omitzero"`                    // the epoch that the client expects; nil skips the check
	GroupInfo     []byte          `cbor:"6,keyasint,omitzero" digest:"omitempty"` // for the new epoch; optional
	// DevicesOnly is set instead of DIDs. The commit adds devices of members to a protected conversation.
	DevicesOnly bool `cbor:"7,keyasint,omitzero" digest:"devicesOnly"`
}

var _ = declare[AddMembers]("AddMembers", func(r Result) string { return fmt.Sprintf("Members added, new epoch: %d", r.Epoch) })

// Op returns OpAddMembers.
func (AddMembers) Op() Op { return OpAddMembers }

// Leave removes Target from a conversation: the caller or another member. When the last
// member leaves, the conversation is closed: every later command is refused with
// NotMember, and its id cannot be used again.
type Leave struct {
	Target        string `cbor:"1,keyasint,omitzero"` // "" means the caller
	Commit        []byte `cbor:"2,keyasint,omitzero"`
	ExpectedEpoch *int64 `cbor:"3,keyasint,omitzero"`
	GroupInfo     []byte `cbor:"4,keyasint,omitzero" digest:"omitempty"` // for the new epoch; optional
}

var _ = declare[Leave]("LeaveConvo", func(r Result) string { return fmt.Sprintf("Member left, new epoch: %d", r.Epoch) })

// Op returns OpLeave.
func (Leave) Op() Op { return OpLeave }

// Commit appends an MLS commit that does not change the list of members.
type Commit struct {
	Commit        []byte `cbor:"1,keyasint,omitzero"`
	ExpectedEpoch *int64 `cbor:"2,keyasint,omitzero"`
	GroupInfo     []byte `cbor:"3,keyasint,omitzero" digest:"omitempty"` // for the new epoch; optional
}

var _ = declare[Commit]("Commit", func(r Result) string { return fmt.Sprintf("Commit stored, new epoch: %d", r.Epoch) })

// Op returns OpCommit.
func (Commit) Op() Op { return OpCommit }

// Send appends an application message or a proposal to the log.
type Send struct {
	Ciphertext []byte `cbor:"1,keyasint,omitzero"`
	Epoch      int64  `cbor:"2,keyasint,omitzero"`
	ClientID   string `cbor:"3,keyasint,omitzero"` // the client's msgId, "" for none
	EmbedType  string `cbor:"4,keyasint,omitzero"`
	EmbedURI   string `cbor:"5,keyasint,omitzero"`
	// Silent keeps the message out of unread counts, push notifications and the order of conversations.
	Silent bool `cbor:"6,keyasint,omitzero" digest:"silent"`
	// ExpiresIn is the number of seconds until the message disappears, 0 for the normal retention.
	ExpiresIn int64 `cbor:"7,keyasint,omitzero" digest:"expiresIn"`
	// Attachments are ids of the sender's uploads for this conversation.
	Attachments []string `cbor:"8,keyasint,omitzero" digest:"attachments"`
}

var _ = declare[Send]("SendMessage", func(r Result) string { return fmt.Sprintf("Message stored, seq: %d", r.Seq) })

// Op returns OpSend.
func (Send) Op() Op { return OpSend }

const commandOverhead = 256

// Size returns the approximate size in bytes.
func (c AddMembers) Size() int {
	return commandOverhead + len(c.Commit) + len(c.GroupInfo) + len(c.Welcome) + 64*len(c.DIDs) + 128*len(c.KeyPackages)
}

// Size returns the approximate size in bytes.
func (c Leave) Size() int { return commandOverhead + len(c.Commit) + len(c.GroupInfo) }

// Size returns the approximate size in bytes.
func (c Commit) Size() int { return commandOverhead + len(c.Commit) + len(c.GroupInfo) }

// Size returns the approximate size in bytes.
func (c Send) Size() int { return commandOverhead + len(c.Ciphertext) }

// Validate implements Command.
func (c AddMembers) Validate() error {
	if (len(c.DIDs) == 0) != c.DevicesOnly || len(c.DIDs) > MaxAddMembers {
		return NewError(InvalidRequest, "didList: must name 1 to %d members", MaxAddMembers)
	}
	if len(c.Welcomed("")) > MaxAddMembers {
		return NewError(InvalidRequest, "keyPackageHashes: must name at most %d members", MaxAddMembers)
	}
	if err := checkDIDs("didList", c.DIDs); err != nil {
		return err
	}
	if err := checkWelcome(c.Welcome, c.KeyPackages); err != nil {
		return err
	}
	return cmp.Or(checkCommit(c.Commit, c.ExpectedEpoch), checkGroupInfo(c.GroupInfo, len(c.Commit) > 0))
}

// Validate implements Command.
func (c Leave) Validate() error {
	if c.Target != "" && !IsValidDID(c.Target) {
		return NewError(InvalidRequest, "targetDid: is not a DID")
	}
	return cmp.Or(checkCommit(c.Commit, c.ExpectedEpoch), checkGroupInfo(c.GroupInfo, len(c.Commit) > 0))
}

// Validate implements Command.
func (c Commit) Validate() error {
	if len(c.Commit) == 0 {
		return NewError(InvalidRequest, "commit: is required")
	}
	return cmp.Or(checkCommit(c.Commit, c.ExpectedEpoch), checkGroupInfo(c.GroupInfo, len(c.Commit) > 0))
}

// Validate implements Command.
func (c Send) Validate() error {
	switch {
	case len(c.Ciphertext) == 0:
		return NewError(InvalidRequest, "ciphertext: is required")
	case len(c.Ciphertext) > MaxMessage:
		return NewError(MessageTooLarge, "ciphertext: more than %d bytes", MaxMessage)
	case c.Epoch < 0:
		return NewError(InvalidRequest, "epoch: must not be negative")
	}
	if err := CheckText("msgId", c.ClientID, MaxClientID); err != nil {
		return err
	}
	if err := CheckText("embedType", c.EmbedType, MaxEmbedType); err != nil {
		return err
	}
	if err := CheckText("embedUri", c.EmbedURI, MaxEmbedURI); err != nil {
		return err
	}
	if h, ok := ParseHeader(c.Ciphertext); ok && h.Content == ContentCommit {
		return NewError(InvalidCommit, "ciphertext: is an MLS commit, which goes through addMembers, leaveConvo or commit")
	}
	return cmp.Or(c.checkOptions(), c.checkAttachments())
}

// CreateConvo creates a conversation.
type CreateConvo struct {
	Creator     string
	CipherSuite string
	// InitialMembers lists the members other than the creator.
	InitialMembers []string
	Welcome        []byte
	KeyPackages    []KeyPackageRef
	Commit         []byte
	// Epoch is 0 or 1, see [CreateConvo.FirstEpoch].
	Epoch       int64
	Name        string
	Description string
	GroupInfo   []byte `digest:"omitempty"` // for the first epoch; optional
	// DirectWith is the other account of a direct conversation. It may be added later.
	DirectWith string `digest:"directWith"`
}

// Op returns OpCreate.
func (CreateConvo) Op() Op { return OpCreate }

// FirstEpoch returns the first epoch of the conversation: 1 if the client requests it or sends
// the commit that added the initial members, and otherwise 0.
func (c CreateConvo) FirstEpoch() int64 {
	if len(c.Commit) > 0 {
		return 1
	}
	return c.Epoch
}

// Validate checks everything that does not depend on the database. convo is the id of the
// new conversation.
func (c CreateConvo) Validate(convo string) error {
	if _, ok := CipherSuites[c.CipherSuite]; !ok {
		return NewError(InvalidCipherSuite, "cipherSuite: is not supported")
	}
	if len(c.InitialMembers) > MaxInitialMembers {
		return NewError(InvalidRequest, "initialMembers: more than %d", MaxInitialMembers)
	}
	if err := cmp.Or(checkDIDs("initialMembers", c.InitialMembers), c.validateDirect()); err != nil {
		return err
	}
	if c.Epoch != 0 && c.Epoch != 1 {
		return NewError(InvalidRequest, "currentEpoch: a new conversation is at epoch 0 or 1")
	}
	if err := CheckText("metadata.name", c.Name, MaxName); err != nil {
		return err
	}
	if err := CheckText("metadata.description", c.Description, MaxDescription); err != nil {
		return err
	}
	if err := checkWelcome(c.Welcome, c.KeyPackages); err != nil {
		return err
	}
	if err := checkKeyPackageOwners(c.Creator, c.InitialMembers, c.KeyPackages); err != nil {
		return err
	}
	zero := int64(0)
	if err := cmp.Or(checkCommit(c.Commit, &zero), checkGroupInfo(c.GroupInfo, true)); err != nil {
		return err
	}
	return checkGroup(convo, c.Commit, InvalidCommit, "commit")
}

// Create returns the state of the new conversation and the changes that create it. Their
// Base is the zero Version.
func (c CreateConvo) Create(env Env, r *Request) (State, *WriteBatch, error) {
	members := Members{}.withAdded(env.Now, c.Creator, append([]string{c.Creator}, c.InitialMembers...)...)
	if members.Len() > env.Policy.MaxMembers {
		return State{}, nil, NewError(TooManyMembers, "a conversation has at most %d members", env.Policy.MaxMembers)
	}
	s := State{Creator: c.Creator, Members: members, MLS: isMLSWelcome(c.Welcome), Direct: c.Pair()}
	ch := Change{GroupInfo: c.GroupInfo}
	if members.Len() > 1 {
		ch.Completes = s.Direct
	}
	if c.FirstEpoch() == 1 {
		s.Epoch, s.Seq = 1, 1
		if _, ok := ParseHeader(c.Commit); ok {
			s.MLS = true
		}
		ch.Row = &Row{ID: r.ID, Sender: c.Creator, Kind: KindCommit, Epoch: 1, Seq: 1, Ciphertext: c.Commit, At: env.Now}
	}
	for _, did := range append([]string{c.Creator}, c.InitialMembers...) {
		ch.Members = append(ch.Members, MemberChange{DID: did, Joined: true, AddedBy: c.Creator, JoinedSeq: s.Seq, At: env.Now})
	}
	ch.Welcomes = newWelcomes(c.Welcome, c.Creator, c.InitialMembers, c.KeyPackages, s, env.Now)
	ch.KeyPackages = c.KeyPackages
	ch.finish(env, r, s, OpCreate)
	ch, s, err := c.protect(env, r.Convo, ch, s)
	if err != nil {
		return State{}, nil, err
	}
	batch := NewWriteBatch(r.Convo, State{Creator: c.Creator}, 0)
	batch.Add(ch, s)
	return s, batch, nil
}

// CheckText validates client-supplied text: it must have at most limit characters, and none that
// PostgreSQL cannot store (NUL, invalid UTF-8). It returns an *Error with the code
// InvalidRequest that names field.
func CheckText(field, s string, limit int) error {
	if utf8.RuneCountInString(s) > limit {
		return NewError(InvalidRequest, "%s: more than %d characters", field, limit)
	}
	if !utf8.ValidString(s) || strings.ContainsRune(s, 0) {
		return NewError(InvalidRequest, "%s: contains a NUL character or invalid UTF-8", field)
	}
	return nil
}

func checkDIDs(field string, dids []string) error {
	seen := make(map[string]bool, len(dids))
	for _, did := range dids {
		if !IsValidDID(did) {
			return NewError(InvalidRequest, "%s: contains an invalid DID", field)
		}
		if seen[did] {
			return NewError(InvalidRequest, "%s: names a member twice", field)
		}
		seen[did] = true
	}
	return nil
}

func checkWelcome(welcome []byte, refs []KeyPackageRef) error {
	if len(welcome) > MaxWelcome {
		return NewError(MessageTooLarge, "welcomeMessage: more than %d bytes", MaxWelcome)
	}
	if len(refs) > MaxKeyPackageHashes {
		return NewError(InvalidRequest, "keyPackageHashes: more than %d", MaxKeyPackageHashes)
	}
	type ref struct{ did, hash string }
	seen := make(map[ref]bool, len(refs))
	for _, r := range refs {
		if !IsValidDID(r.DID) {
			return NewError(InvalidRequest, "keyPackageHashes: contains an invalid DID")
		}
		if len(r.Hash) != sha256.Size {
			return NewError(InvalidRequest, "keyPackageHashes: a hash is %d hexadecimal characters", 2*sha256.Size)
		}
		if k := (ref{r.DID, string(r.Hash)}); seen[k] {
			return NewError(InvalidRequest, "keyPackageHashes: names a key package twice")
		} else {
			seen[k] = true
		}
	}
	return nil
}

// checkCommit checks the size and the MLS header of a commit.
func checkCommit(commit []byte, expected *int64) error {
	if expected != nil && *expected < 0 {
		return NewError(InvalidRequest, "expectedEpoch: must not be negative")
	}
	if len(commit) > MaxCommit {
		return NewError(MessageTooLarge, "commit: more than %d bytes", MaxCommit)
	}
	h, ok := ParseHeader(commit)
	if !ok {
		return nil
	}
	if h.Content != ContentCommit {
		return NewError(InvalidCommit, "commit: is an MLS message, but not a commit")
	}
	if expected != nil && uint64(*expected) != h.Epoch {
		return NewError(InvalidCommit, "commit: was made at epoch %d, which is not the expected %d", h.Epoch, *expected)
	}
	return nil
}

func checkGroupInfo(info []byte, startsEpoch bool) error {
	switch {
	case len(info) > MaxGroupInfo:
		return NewError(MessageTooLarge, "groupInfo: more than %d bytes", MaxGroupInfo)
	case len(info) > 0 && !startsEpoch:
		return NewError(InvalidRequest, "groupInfo: requires a commit")
	}
	return nil
}

// checkGroup refuses an MLS message that belongs to another group.
func checkGroup(convo string, b []byte, code Code, field string) error {
	h, ok := ParseHeader(b)
	if !ok {
		return nil
	}
	if id, ok := groupID(convo); ok && string(id) != string(h.GroupID) {
		return NewError(code, "%s: belongs to another MLS group", field)
	}
	return nil
}

// newWelcomes addresses a welcome to each key package of the added members and of the caller's
// other devices, and to added members for whom no key package is named.
func newWelcomes(data []byte, caller string, added []string, refs []KeyPackageRef, s State, now time.Time) []Welcome {
	var recipients []Recipient
	for i, did := range append(slices.Clip(added), caller) {
		before := len(recipients)
		for _, r := range refs {
			if r.DID == did {
				recipients = append(recipients, Recipient{DID: did, KeyPackageHash: r.Hash})
			}
		}
		if len(recipients) == before && i < len(added) {
			recipients = append(recipients, Recipient{DID: did})
		}
	}
	if len(data) == 0 || len(recipients) == 0 {
		return nil
	}
	return []Welcome{{Data: data, Recipients: recipients, Epoch: s.Epoch, Seq: s.Seq, At: now}}
}
