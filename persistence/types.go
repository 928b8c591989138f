package persistence

import (
	"encoding/json"
	"time"

	"catbird/conversation"
)

// Session is a node's registration in the database, from its start until it stops or
// expires. IDs are never reused.
type Session struct {
	ID      string
	Node    string
	Address string // host:port of the node's internal port; "" on a single node
	TTL     time.Duration
	// Counter increases with each renewal, so that nodes need not compare clocks.
	Counter int64
}

// Owner is the session that owns a conversation, and its node. The zero value means that
// there is none.
type Owner struct {
	Session string
	Node    string
	Address string
	Fence   int64
}

// Claim identifies a claim on a conversation. Each new claim has a higher fence.
type Claim struct {
	Convo string
	Fence int64
}

// ClaimOutcome is the outcome of a claim.
type ClaimOutcome uint8

// The outcomes of a claim.
const (
	ClaimGranted  ClaimOutcome = iota + 1
	ClaimHeld                  // another live session owns the conversation
	ClaimNotFound              // the conversation does not exist
)

// ClaimResult is the result of a claim. State, Fence and UnreadOutdated are set with
// ClaimGranted, Owner with ClaimHeld.
type ClaimResult struct {
	Convo          string
	Outcome        ClaimOutcome
	State          conversation.State
	Fence          int64
	UnreadOutdated bool // new messages are not included in the unread counts
	Owner          Owner
}

// AppendOutcome is the outcome of appending a batch. Only with Appended was it stored.
type AppendOutcome uint8

// The outcomes of an append.
const (
	// Appended: the batch was stored.
	Appended AppendOutcome = iota + 1
	// Conflict: the conversation does not have the version on which the batch is based.
	Conflict
	// Repeated: one of the changes was stored before, according to its ID or its idempotency
	// key.
	Repeated
	// KeyPackageGone: a key package that the batch uses is gone.
	KeyPackageGone
	// KeyPackageLimit: the batch uses more key packages of one account than its caller may
	// (see [conversation.KeyPackageUse]).
	KeyPackageLimit
	// Failed: the database rejected the batch unexpectedly.
	Failed
)

// RequestKey identifies a request: by its ID and, unless Key is empty, by its
// idempotency key.
type RequestKey struct {
	ID       string
	Caller   string
	Endpoint conversation.Op
	Key      string
}

// RequestKeyOf returns the RequestKey of r, whose Command must be set.
func RequestKeyOf(r *conversation.Request) RequestKey {
	return RequestKey{ID: r.ID, Caller: r.Caller, Endpoint: r.Command.Op(), Key: r.Key}
}

// Message is a row of the log: an application message or a commit.
type Message struct {
	ID         string
	Sender     string // "" if unknown
	Kind       conversation.Kind
	Epoch, Seq int64
	Ciphertext []byte
	CreatedAt  time.Time
	EmbedType  string
	EmbedURI   string
}

// MessagesQuery requests a page of a conversation's log.
type MessagesQuery struct {
	Convo, Caller string
	Limit         int
	// The page starts after the message with SinceSeq or SinceID. If neither is set, it is
	// the newest page.
	SinceSeq *int64
	SinceID  string
}

// MessagesPage is a page of the log, oldest first.
type MessagesPage struct {
	Messages []Message
	// LastSeq is the highest seq that the caller may read.
	LastSeq int64
	// More reports whether the log continues after the page.
	More bool
	// Unread reports whether the caller has unread messages up to LastSeq, so that
	// ResetUnread has an effect.
	Unread bool
}

// CommitsQuery requests commits by epoch, including both ends. If To is nil, the range
// ends at the current epoch.
type CommitsQuery struct {
	Convo, Caller string
	From          int64
	To            *int64
	Limit         int // rows
	MaxBytes      int // of ciphertext, but at least one row
}

// CommitsPage contains commits in the order of epochs. More reports whether the range
// contains others.
type CommitsPage struct {
	Commits []Message
	More    bool
}

// ConvoView is a conversation as a member sees it.
type ConvoView struct {
	ID, GroupID   string
	Creator       string
	Members       []MemberView
	Epoch         int64
	CipherSuite   string
	CreatedAt     time.Time
	LastMessageAt time.Time // zero if there is none
	LastSeq       int64     // of the newest entry in the log
	Unread        int64
	// WelcomePending reports whether there is an unconsumed welcome for the member.
	WelcomePending bool
	Name           string
	Description    string
	// Invited: another account added the member, who has not accepted the conversation yet.
	Invited              bool
	ReplacedBy, Replaces string // ids of conversations, "" for none
}

// MemberView is an active member.
type MemberView struct {
	DID      string
	JoinedAt time.Time
	AddedBy  string // "" if unknown
}

// Membership is a membership, with the state of the conversation when it was read.
type Membership struct {
	DID, Convo string
	Epoch, Seq int64 // of the last row that the member may read
	Rev        int64 // see [conversation.WriteBatch]
	Ended      bool
	Invited    bool // see [ConvoView]
}

// UnreadCount is the number of all unread messages of a member.
type UnreadCount struct {
	DID, Convo string
	Count      int64
}

// AccessToken identifies the session of an API client.
type AccessToken struct {
	Hash []byte // SHA-256 of the token
	DID  string
}

// ConvosQuery requests a page of the caller's active conversations by their last
// activity, newest first. Cursor is that of the previous page.
type ConvosQuery struct {
	Caller    string
	Limit     int
	Cursor    string
	NoMembers bool  // omits the lists of members
	Accepted  *bool // nil: both
}

// ConvosPage is a page of conversations. Cursor is "" on the last page.
type ConvosPage struct {
	Convos []ConvoView
	Cursor string
}

// WelcomeView is a member's newest welcome.
type WelcomeView struct {
	Data       []byte
	Epoch, Seq int64
}

// KeyPackage is a published key package.
type KeyPackage struct {
	DID         string
	CipherSuite string
	Data        []byte
	Hash        []byte // SHA-256 of Data
	Expires     time.Time
	Device      string
	// LastResort: it is never consumed (RFC 9420, section 16.8).
	LastResort bool
}

// KeyPackageUpload contains new key packages of one device of Request.Caller. A last resort replaces
// the earlier one of its cipher suite.
type KeyPackageUpload struct {
	Request  *conversation.Request
	Device   string
	Packages []KeyPackage // DID and Device are ignored
	Replace  bool         // delete the device's other key packages
	Limit    int          // of usable key packages for each cipher suite, besides the last resort
}

// Device is a device of an account.
type Device struct{ DID, ID string }

// DeviceChange is what adding or removing a device has changed.
type DeviceChange struct {
	// Convos are the account's conversations. Their revisions were increased, so that a lost
	// notification is detected.
	Convos        []Revision
	DeletedTokens []AccessToken
}

// Revision is the revision of a conversation, see [conversation.WriteBatch].
type Revision struct {
	Convo string
	Rev   int64
}

// GroupInfo is the MLS GroupInfo of an epoch, with which devices join by an external commit.
type GroupInfo struct {
	Epoch int64
	Data  []byte
}

// KeyPackagesQuery requests key packages of DIDs. An empty CipherSuite means any.
type KeyPackagesQuery struct {
	DIDs        []string
	CipherSuite string
	MaxBytes    int
}

// CreateRequest is a new conversation with its first batch.
type CreateRequest struct {
	Request *conversation.Request // ID, Convo, Caller, Key, Digest; its Command is nil
	Convo   conversation.CreateConvo
	Batch   *conversation.WriteBatch
	// Response is stored with the idempotency record and returned to repeated requests.
	Response []byte
}

// Overview is a conversation as operators see it.
type Overview struct {
	ID        string           `json:"id"`
	Epoch     int64            `json:"epoch"`
	Seq       int64            `json:"seq"`
	Creator   string           `json:"creator"`
	CreatedAt time.Time        `json:"createdAt"`
	Members   []OverviewMember `json:"members"`
	ByEpoch   []EpochSummary   `json:"messagesByEpoch"`
}

// OverviewMember is an active or former member.
type OverviewMember struct {
	DID      string     `json:"did"`
	JoinedAt time.Time  `json:"joinedAt"`
	LeftAt   *time.Time `json:"leftAt,omitempty"`
	Unread   int64      `json:"unread"`
}

// EpochSummary contains the number of rows in an epoch, and the times of the first and
// the last.
type EpochSummary struct {
	Epoch    int64     `json:"epoch"`
	Commits  int64     `json:"commits"`
	Messages int64     `json:"messages"`
	First    time.Time `json:"first"`
	Last     time.Time `json:"last"`
}

// Integrity is the result of a check of the logs. Each finding has up to 10 examples.
type Integrity struct {
	// DuplicateEpochs: epochs with more than one commit.
	DuplicateEpochs Finding `json:"duplicateEpochs"`
	// MissingEpochs: epochs without a commit, between others.
	MissingEpochs Finding `json:"missingEpochs"`
	// SequenceGaps: missing or duplicate seqs, and rows without one.
	SequenceGaps Finding `json:"sequenceGaps"`
	// EpochMismatches: conversations whose current epoch or seq differs from their log's.
	EpochMismatches Finding `json:"epochMismatches"`
}

// Clean reports whether there are no findings.
func (i Integrity) Clean() bool {
	return i.DuplicateEpochs.Count+i.MissingEpochs.Count+i.SequenceGaps.Count+i.EpochMismatches.Count == 0
}

// Finding is one kind of damage.
type Finding struct {
	Count    int64     `json:"count"`
	Examples []Example `json:"examples"`
}

// Example is a damaged place in a conversation.
type Example struct {
	Convo  string `json:"convoId"`
	Epoch  *int64 `json:"epoch,omitempty"`
	Seq    *int64 `json:"seq,omitempty"`
	Detail string `json:"detail"`
}

// MarshalJSON encodes missing examples as an empty list.
func (f Finding) MarshalJSON() ([]byte, error) {
	type plain Finding
	if f.Examples == nil {
		f.Examples = []Example{}
	}
	return json.Marshal(plain(f))
}

// Retention configures how long DeleteExpired keeps rows.
type Retention struct {
	// Commits are kept for this time after they were stored; 0 keeps all. Application
	// messages have their own expiry.
	Commits time.Duration
	// Requests are idempotency records. They are kept for 25 hours, slightly longer than the
	// API guarantees.
	Requests time.Duration
	// Welcomes are kept for this time after they were consumed.
	Welcomes time.Duration
	// PendingWelcomes were not consumed. They are kept for this time after they were stored;
	// 0 keeps all.
	PendingWelcomes time.Duration
	// Sessions are kept for this time after they ended.
	Sessions time.Duration
}

// CleanupCounts contains the numbers of rows that a call of DeleteExpired deleted, and of
// updated unread counts.
type CleanupCounts struct {
	Messages, Commits, KeyPackages, Welcomes, Requests, Sessions, ReleaseRequests, AccessTokens int64
	UnreadUpdates                                                                               int64
	// More reports whether a batch was full, so that there may be more to delete.
	More bool
	// Busy reports that another node is deleting, and that this call did nothing.
	Busy bool
}

// PoolStats are connection statistics.
type PoolStats struct {
	Active, Idle, Max int
	// Waits counts the calls that had to wait for a connection.
	Waits int64
}
