package catbird

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Bytes is a value of the AT Protocol's type bytes: {"$bytes": base64}.
type Bytes []byte

const bytesHead, bytesTail = `{"$bytes":"`, `"}`

// MarshalJSON implements json.Marshaler.
func (b Bytes) MarshalJSON() ([]byte, error) {
	out := make([]byte, 0, len(bytesHead)+base64.StdEncoding.EncodedLen(len(b))+len(bytesTail))
	out = append(out, bytesHead...)
	out = base64.StdEncoding.AppendEncode(out, b)
	return append(out, bytesTail...), nil
}

// UnmarshalJSON accepts base64 with or without padding.
func (b *Bytes) UnmarshalJSON(data []byte) error {
	if bytes.Equal(data, []byte("null")) {
		return nil
	}
	if raw, ok := decodeCompactBytes(data); ok {
		*b = raw
		return nil
	}
	var in struct {
		Bytes *string `json:"$bytes"`
	}
	if err := decodeJSON(data, &in); err != nil {
		return err
	}
	if in.Bytes == nil {
		return errors.New("no $bytes")
	}
	raw, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(*in.Bytes, "="))
	if err != nil {
		return fmt.Errorf("$bytes: %w", err)
	}
	*b = raw
	return nil
}

// decodeCompactBytes decodes the form that the server writes, without parsing JSON a second time.
func decodeCompactBytes(data []byte) (raw []byte, ok bool) {
	text, hasHead := bytes.CutPrefix(data, []byte(bytesHead))
	text, hasTail := bytes.CutSuffix(text, []byte(bytesTail))
	if !hasHead || !hasTail {
		return nil, false
	}
	raw, err := base64.StdEncoding.AppendDecode([]byte{}, text)
	return raw, err == nil
}

// KeyPackageHash identifies a key package that a change uses.
type KeyPackageHash struct {
	DID  string `json:"did"`
	Hash string `json:"hash"` // SHA-256 of the key package in hexadecimal
}

// Metadata is a conversation's name and description.
type Metadata struct {
	Name        string `json:"name,omitempty"`
	Description string `json:"description,omitempty"`
}

// CreateConvo is the input of [Caller.CreateConvo]. GroupID is the MLS group id in hexadecimal and
// becomes the conversation's id.
type CreateConvo struct {
	GroupID          string           `json:"groupId"`
	CipherSuite      string           `json:"cipherSuite"`
	InitialMembers   []string         `json:"initialMembers,omitempty"`
	Welcome          []byte           `json:"welcomeMessage,omitempty"`
	KeyPackageHashes []KeyPackageHash `json:"keyPackageHashes,omitempty"`
	Commit           []byte           `json:"commit,omitempty"`
	GroupInfo        []byte           `json:"groupInfo,omitempty"`
	CurrentEpoch     *int64           `json:"currentEpoch,omitempty"`
	Metadata         *Metadata        `json:"metadata,omitempty"`
	IdempotencyKey   string           `json:"idempotencyKey,omitempty"`
	Direct           bool             `json:"direct,omitempty"`     // see [Caller.GetDirect]
	DirectWith       string           `json:"directWith,omitempty"` // for a direct conversation whose other member is added later
}

// AddMembers is the input of [Caller.AddMembers].
type AddMembers struct {
	ConvoID          string           `json:"convoId"`
	DIDs             []string         `json:"didList"`
	Commit           []byte           `json:"commit,omitempty"`
	GroupInfo        []byte           `json:"groupInfo,omitempty"`
	Welcome          []byte           `json:"welcomeMessage,omitempty"`
	KeyPackageHashes []KeyPackageHash `json:"keyPackageHashes,omitempty"`
	IdempotencyKey   string           `json:"idempotencyKey,omitempty"`
	ExpectedEpoch    *int64           `json:"expectedEpoch,omitempty"`
}

// LeaveConvo is the input of [Caller.LeaveConvo]. It removes TargetDID, or the caller if that is "".
type LeaveConvo struct {
	ConvoID        string `json:"convoId"`
	TargetDID      string `json:"targetDid,omitempty"`
	Commit         []byte `json:"commit,omitempty"`
	GroupInfo      []byte `json:"groupInfo,omitempty"`
	IdempotencyKey string `json:"idempotencyKey,omitempty"`
	ExpectedEpoch  *int64 `json:"expectedEpoch,omitempty"`
}

// SubmitCommit is the input of [Caller.Commit].
type SubmitCommit struct {
	ConvoID        string `json:"convoId"`
	Commit         []byte `json:"commit"`
	GroupInfo      []byte `json:"groupInfo,omitempty"`
	IdempotencyKey string `json:"idempotencyKey,omitempty"`
	ExpectedEpoch  *int64 `json:"expectedEpoch,omitempty"`
}

// ChangeResult is the result of [Caller.AddMembers], [Caller.LeaveConvo] and [Caller.Commit].
type ChangeResult struct {
	Success  bool  `json:"success"`
	NewEpoch int64 `json:"newEpoch"`
}

// SendMessage is the input of [Caller.SendMessage]. Without an IdempotencyKey, MsgID serves as
// one.
type SendMessage struct {
	ConvoID        string `json:"convoId"`
	Ciphertext     Bytes  `json:"ciphertext"`
	Epoch          int64  `json:"epoch"`
	SenderDID      string `json:"senderDid,omitempty"`
	MsgID          string `json:"msgId,omitempty"`
	IdempotencyKey string `json:"idempotencyKey,omitempty"`
	EmbedType      string `json:"embedType,omitempty"`
	EmbedURI       string `json:"embedUri,omitempty"`
	// Silent causes no unread count and no push notification.
	Silent bool `json:"silent,omitempty"`
	// Notify has up to 20 mentioned DIDs; see [Caller.MuteConvoExceptMentions].
	Notify []string `json:"notify,omitempty"`
	// Edits is the seq of the caller's message that this one edits. The server has its notifications replaced.
	Edits int64 `json:"edits,omitempty"`
	// ExpiresIn is the number of seconds until the message disappears, 0 for the normal retention.
	ExpiresIn int64 `json:"expiresIn,omitempty"`
	// Attachments are ids from [Caller.Upload].
	Attachments []string `json:"attachments,omitempty"`
}

// SendResult is the result of [Caller.SendMessage].
type SendResult struct {
	MessageID  string    `json:"messageId"`
	ReceivedAt time.Time `json:"receivedAt"`
	Seq        int64     `json:"seq"`
	Epoch      int64     `json:"epoch"`
}

// Convo is a conversation. LastSeq is the sequence number of the newest entry in its log.
// UnreadCount is the caller's count, and WelcomePending reports whether there is a Welcome message
// that the caller has not confirmed.
type Convo struct {
	ID             string     `json:"id"`
	GroupID        string     `json:"groupId"`
	Creator        string     `json:"creator"`
	Members        []Member   `json:"members"`
	MembersTag     string     `json:"membersTag"` // while it stays the same, so does the result of GetMembers; "" if unknown
	Epoch          int64      `json:"epoch"`
	CipherSuite    string     `json:"cipherSuite"`
	CreatedAt      time.Time  `json:"createdAt"`
	LastMessageAt  *time.Time `json:"lastMessageAt"`
	LastSeq        int64      `json:"lastSeq"`
	LastEntryAt    *time.Time `json:"lastEntryAt"` // of the entry LastSeq; nil if unknown
	UnreadCount    int64      `json:"unreadCount"`
	WelcomePending bool       `json:"welcomePending"`
	Metadata       *Metadata  `json:"metadata"`
	Accepted       bool       `json:"accepted"` // see [Caller.AcceptConvo]
	Protected      bool       `json:"protected"`
	ArchivedAt     *time.Time `json:"archivedAt"` // see [Caller.ArchiveConvo]
	Muted          bool       `json:"muted"`      // see [Caller.MuteConvo]
	ExceptMentions bool       `json:"exceptMentions,omitempty"`
	ReplacedBy     string     `json:"replacedBy"` // see [Caller.ReplaceConvo]
	Replaces       string     `json:"replaces"`
	Direct         bool       `json:"direct"`
	DirectWith     string     `json:"directWith"` // the other account, even if it has left
}

// Member is an active member of a conversation.
type Member struct {
	DID      string    `json:"did"`
	JoinedAt time.Time `json:"joinedAt"`
	AddedBy  string    `json:"addedBy"`
	Devices  []Device  `json:"devices"`  // only from GetMembers
	Admin    bool      `json:"admin"`    // only from GetMembers
	Accepted bool      `json:"accepted"` // only from GetMembers
}

// Convos is a page of the caller's conversations. Cursor is "" on the last page.
type Convos struct {
	Conversations []Convo `json:"conversations"`
	Cursor        string  `json:"cursor"`
}

// Message is an entry in a conversation's log: a message or a commit.
type Message struct {
	ID          string    `json:"id"`
	ConvoID     string    `json:"convoId"`
	Sender      string    `json:"sender"`
	Ciphertext  Bytes     `json:"ciphertext"`
	Epoch       int64     `json:"epoch"`
	Seq         int64     `json:"seq"`
	MessageType string    `json:"messageType"` // "app" or "commit"
	CreatedAt   time.Time `json:"createdAt"`
	EmbedType   string    `json:"embedType"`
	EmbedURI    string    `json:"embedUri"`
	Silent      bool      `json:"silent"`
}

// GetMessages is the input of [Caller.GetMessages]. The page starts after SinceSeq or after the
// message with the id SinceMessage. Without either, it is the newest page.
type GetMessages struct {
	ConvoID      string
	Limit        int // 0 selects the server's default
	SinceSeq     *int64
	SinceMessage string
	// KeepUnread leaves the unread count as it is, for example when an app synchronizes in the
	// background.
	KeepUnread bool
	// Deleted requests tombstones, which count towards Limit.
	Deleted bool
	// Preview also works for the invitee of a direct conversation, and marks nothing as read.
	Preview bool
	// WithConvo requests [Messages.Convo].
	WithConvo bool
}

// Messages is a page of a conversation's log, oldest first. LastSeq is the sequence number of
// the last entry that the caller may read. Cursor is "" on the last page.
type Messages struct {
	Messages []Message   `json:"messages"`
	LastSeq  int64       `json:"lastSeq"`
	Cursor   string      `json:"cursor"`
	Periods  []Period    `json:"periods"`         // oldest first; those that end before the page may be missing
	Deleted  []Tombstone `json:"deleted"`         // only if requested
	Convo    *Convo      `json:"convo,omitempty"` // only if requested by an active member; without members
}

// Period is a period of membership, whose entries the caller may read. The bounds are inclusive.
type Period struct {
	FromSeq int64  `json:"fromSeq"`
	ToSeq   *int64 `json:"toSeq"` // nil while the caller is a member
}

// Commit is an MLS commit. Epoch is the epoch that it started.
type Commit struct {
	Epoch      int64     `json:"epoch"`
	Seq        int64     `json:"seq"`
	Sender     string    `json:"sender"`
	CommitData Bytes     `json:"commitData"`
	CreatedAt  time.Time `json:"createdAt"`
}

// Commits is a list of commits in the order of their epochs.
type Commits struct {
	ConvoID string   `json:"convoId"`
	Commits []Commit `json:"commits"`
}

// Welcome is the MLS Welcome message for a member who was added. Epoch and Seq are the
// position in the log from which the member can read.
type Welcome struct {
	ConvoID string `json:"convoId"`
	Welcome []byte `json:"welcome"`
	Epoch   int64  `json:"epoch"`
	Seq     int64  `json:"seq"`
	// Accepted reports whether the account accepted its latest membership, even if that has ended.
	Accepted bool `json:"accepted"`
}

// ConfirmWelcome is the input of [Caller.ConfirmWelcome].
type ConfirmWelcome struct {
	ConvoID      string `json:"convoId"`
	Success      bool   `json:"success"`
	ErrorDetails string `json:"errorDetails,omitempty"`
	// Seq, if set, confirms all of the device's welcomes up to it, in every period of membership.
	Seq *int64 `json:"seq,omitempty"`
}

// PublishKeyPackage is the input of [Caller.PublishKeyPackage].
type PublishKeyPackage struct {
	KeyPackage     []byte     `json:"keyPackage"`
	CipherSuite    string     `json:"cipherSuite"`
	Expires        *time.Time `json:"expires,omitempty"`
	IdempotencyKey string     `json:"idempotencyKey,omitempty"`
}

// KeyPackage is a published key package.
type KeyPackage struct {
	DID         string    `json:"did"`
	KeyPackage  []byte    `json:"keyPackage"`
	CipherSuite string    `json:"cipherSuite"`
	Hash        string    `json:"keyPackageHash"` // SHA-256 in hexadecimal
	DeviceID    string    `json:"deviceId"`
	LastResort  bool      `json:"lastResort"`
	Expires     time.Time `json:"expires"` // only from ListKeyPackages
}

// KeyPackages contains key packages of several DIDs. Missing lists the DIDs without any.
type KeyPackages struct {
	KeyPackages []KeyPackage `json:"keyPackages"`
	Missing     []string     `json:"missing"`
}
