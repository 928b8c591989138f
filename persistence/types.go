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
	// Counter increases with each renewal, so that nodes do not need to compare clocks.
	Counter int64
	// ReleaseRequested reports whether [Sessions.ReleaseRequests] has something to return.
	ReleaseRequested bool
}

// Owner is the session that owns a conversation, and its node. The zero value means that
// there is none.
//
// The tags define its form in the admin API and between nodes.
type Owner struct {
	Node    string `json:"node" cbor:"2,keyasint,omitempty"`
	Session string `json:"session" cbor:"1,keyasint,omitempty"`
	Address string `json:"-" cbor:"3,keyasint,omitempty"` // host:port of the node's internal port
	Fence   int64  `json:"fence" cbor:"4,keyasint,omitempty"`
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
	ClaimGranted        ClaimOutcome = iota + 1
	ClaimOwnedElsewhere              // another live session owns the conversation
	ClaimNotFound                    // the conversation does not exist
)

// ClaimResult is the result of a claim. State, Fence and UnreadOutdated are set with
// ClaimGranted, Owner with ClaimOwnedElsewhere.
type ClaimResult struct {
	Convo          string
	Outcome        ClaimOutcome
	State          conversation.State
	Fence          int64
	UnreadOutdated bool // new messages are not included in the unread counts
	Owner          Owner
}

// Peek is a conversation at one moment, read without a claim.
type Peek struct {
	State          conversation.State
	Fence, Rev     int64
	UnreadOutdated bool  // see [ClaimResult]
	Owner          Owner // zero if no live session has claimed the conversation
}

// AppendOutcome is the outcome of appending a batch. The batch was stored only if the outcome is
// Appended.
type AppendOutcome uint8

// The outcomes of an append.
const (
	// Appended means that the batch was stored.
	Appended AppendOutcome = iota + 1
	// Conflict means that the conversation does not have the version on which the batch is based.
	Conflict
	// Repeated means that a change with the same ID or idempotency key is already stored.
	Repeated
	// KeyPackageGone means that the batch uses a key package that is missing, expired or consumed.
	KeyPackageGone
	// KeyPackageLimit means that the caller would use too many of one account's key packages (see
	// [conversation.KeyPackageUse]).
	KeyPackageLimit
	// Failed means that the database rejected the batch unexpectedly.
	Failed
	// Refused means that the batch exceeds a limit of invitations, that its successor is not
	// suitable, or that the disk has no room for it. The batch's Refusal has the error.
	Refused
)

// RequestKey identifies a request by its ID and, unless Key is empty, by its idempotency key.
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
	Silent     bool
	Deleted    bool // the row is a tombstone, and has no ciphertext
}

// MessagesQuery requests a page of a conversation's log.
type MessagesQuery struct {
	Convo, Caller string
	Limit         int
	// The page starts after the message with SinceSeq or SinceID. If neither is set, the query
	// returns the newest page.
	SinceSeq *int64
	SinceID  string
	// Tombstones includes the rows of deleted and disappeared messages; see [Deletions].
	Tombstones bool
	// Preview also admits the invitee of a protected conversation, if that is direct.
	Preview bool
}

// MessagesPage is a page of the log, oldest first.
type MessagesPage struct {
	Messages []Message
	// LastSeq is the highest seq that the caller may read.
	LastSeq int64
	// More reports whether the log continues after the page.
	More bool
	// Unread reports whether the caller has unread messages up to LastSeq, so that
	// MarkRead has an effect.
	Unread bool
	// Periods are the caller's periods of membership, oldest first. The latest is always included.
	// Others that end before the start of the page may be missing.
	Periods []Period
}

// Period is a period of membership: the member may read the log from seq From through seq To.
type Period struct {
	From, To int64
	Open     bool // the caller is still a member, and To is the end of the log
}

// CommitsQuery requests the commits from epoch From through epoch To. If To is nil, the range ends
// at the current epoch.
type CommitsQuery struct {
	Convo, Caller string
	From          int64
	To            *int64
	Limit         int // maximum number of commits
	MaxBytes      int // maximum total ciphertext size; at least one commit is returned
}

// CommitsPage contains commits in epoch order. More reports whether the range has further commits.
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
	LastEntryAt   time.Time // when the entry LastSeq was created; zero if unknown
	ArchivedAt    time.Time // when the member has archived the conversation; zero if it is not archived
	Unread        int64
	// WelcomePending reports whether there is an unconsumed welcome for the member.
	WelcomePending bool
	Name           string
	Description    string
	// Invited reports whether another account added the member and the member has not yet accepted
	// the conversation.
	Invited              bool
	Protected, Muted     bool
	ExceptMentions       bool   // see [MutedExceptMentions]
	ReplacedBy, Replaces string // IDs of the successor and predecessor; "" if there is none
	Direct               conversation.Pair
	// When the newest timer and the newest late deletion were stored; zero if there is none. They
	// tell a device whether it has to read the notices.
	TimerAt, LateDeletionAt time.Time
	// RosterState comes with Members. While it, Creator and Protected stay the same, so does the [Roster],
	// apart from its epoch. It is "" if changes may go unnoticed.
	RosterState string
}

// MemberView is an active member.
type MemberView struct {
	DID      string
	JoinedAt time.Time
	AddedBy  string // "" if unknown
}

// Membership is an account's membership in a conversation, with the conversation's state at the
// time of the read.
type Membership struct {
	DID, Convo string
	Epoch, Seq int64 // of the last row that the member may read
	Rev        int64 // see [conversation.WriteBatch]
	Ended      bool
	Invited    bool // see [ConvoView]
	Protected  bool
}

// UnreadCount is a member's total number of unread messages in a conversation.
type UnreadCount struct {
	DID, Convo string
	Count      int64
}

// AccessToken identifies the session of an API client.
type AccessToken struct {
	Hash []byte // SHA-256 of the token
	DID  string
}

// ConvosQuery requests a page of the caller's active conversations ordered by last activity, newest
// first. Cursor comes from the previous page.
type ConvosQuery struct {
	Caller    string
	Limit     int
	Cursor    string
	Convo     string   // if set, the page has at most this conversation, and Cursor is ignored
	IDs       []string // like Convo, for up to conversation.MaxPage conversations
	NoMembers bool     // omits the lists of members
	Accepted  *bool    // filters by whether the caller has accepted; nil means no filter
}

// ConvosPage is a page of conversations. Cursor is "" on the last page.
type ConvosPage struct {
	Convos []ConvoView
	Cursor string
}

// WelcomeView is a welcome for a device.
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
	// LastResort marks a key package that is never consumed (RFC 9420, section 16.8).
	LastResort bool
}

// KeyPackageUpload contains new key packages of one device of Request.Caller. A last-resort key
// package replaces the previous one for its cipher suite.
type KeyPackageUpload struct {
	Request  *conversation.Request
	Device   string
	Name     string       // of the device; "" keeps the stored one
	Packages []KeyPackage // DID and Device are ignored
	Replace  bool         // delete the device's other key packages
	Limit    int          // maximum usable key packages per cipher suite, excluding the last resort
	Origin   *TokenOrigin // of the request's token
}

// Device is a device of an account.
type Device struct{ DID, ID string }

// PresentDevice describes a device to other members.
type PresentDevice struct {
	Device
	InstalledAt time.Time // when it registered, or replaced all its key packages as a new installation does
}

// DeviceDetails describes a device to its own account. Unknown times are zero.
type DeviceDetails struct {
	ID           string
	Name         string
	RegisteredAt time.Time
	LastSeenAt   time.Time // when it last created an access token or published key packages
}

// DeviceChange describes the effects of adding or removing a device.
type DeviceChange struct {
	// Convos are the account's conversations. Their revisions were increased, so that a lost
	// notification is detected.
	Convos        []Revision
	DeletedTokens []AccessToken
	Registered    bool // the device is new
}

// Revision is the revision of a conversation. See [conversation.WriteBatch].
type Revision struct {
	Convo string
	Rev   int64
}

// GroupInfo is the MLS GroupInfo of an epoch. Devices use it to join with an external commit.
type GroupInfo struct {
	Epoch int64
	Data  []byte
	// Protected reports that the server knows the ratchet tree. Tree contains it, unless Data does or
	// the stored group is behind Epoch.
	Protected bool
	Tree      []byte
}

// KeyPackagesQuery requests key packages for the given DIDs. An empty CipherSuite means any.
type KeyPackagesQuery struct {
	Caller      string // finds no key packages of the accounts that have blocked it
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

// EpochSummary counts the log rows of an epoch and gives the times of the first and last row.
type EpochSummary struct {
	Epoch    int64     `json:"epoch"`
	Commits  int64     `json:"commits"`
	Messages int64     `json:"messages"`
	First    time.Time `json:"first"`
	Last     time.Time `json:"last"`
}

// Integrity is the result of a check of the logs. Each finding has up to 10 examples.
type Integrity struct {
	// DuplicateEpochs counts epochs with more than one commit.
	DuplicateEpochs Finding `json:"duplicateEpochs"`
	// MissingEpochs counts epochs that have no commit although earlier and later epochs do.
	MissingEpochs Finding `json:"missingEpochs"`
	// SequenceGaps counts missing and duplicate seqs, and rows without a seq.
	SequenceGaps Finding `json:"sequenceGaps"`
	// EpochMismatches counts conversations whose current epoch or seq differs from their log's.
	EpochMismatches Finding `json:"epochMismatches"`
	// MissingFiles counts live uploads whose bytes are absent or have the wrong size. A store leaves it to its caller.
	MissingFiles Finding `json:"missingFiles,omitzero"`
}

// Clean reports whether there are no findings.
func (i Integrity) Clean() bool {
	return i.DuplicateEpochs.Count+i.MissingEpochs.Count+i.SequenceGaps.Count+i.EpochMismatches.Count+i.MissingFiles.Count == 0
}

// Finding reports the occurrences of one kind of damage.
type Finding struct {
	Count    int64     `json:"count"`
	Examples []Example `json:"examples"`
}

// Example locates one occurrence of damage in a conversation.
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
	// Commits is how long commits are kept; 0 keeps them forever. The newest commit of a
	// conversation is always kept. Proposals are kept with the commit that ends their epoch, and
	// application messages have their own expiry.
	Commits time.Duration
	// Requests is how long idempotency records are kept. It must be longer than the 24 hours that
	// the API guarantees.
	Requests time.Duration
	// Welcomes is how long welcomes are kept after they are consumed.
	Welcomes time.Duration
	// PendingWelcomes is how long unconsumed welcomes are kept; 0 keeps them forever.
	PendingWelcomes time.Duration
	// Sessions is how long sessions are kept after they end.
	Sessions time.Duration
	// SweepInterval is the shortest time between two calls, on any nodes, that examine the next
	// conversations for work that no index finds. With 0, every call does.
	SweepInterval time.Duration
}

// CleanupCounts reports how many rows a DeleteExpired call deleted, and in how many conversations
// it updated the unread counts.
type CleanupCounts struct {
	Messages, Commits, KeyPackages, Welcomes, Requests, Sessions, ReleaseRequests, AccessTokens int64
	UnreadUpdates                                                                               int64
	// More reports whether a batch was full, in which case there may be more to delete.
	More bool
	// Backlog is about how long ago the oldest of the remaining expired messages expired. It is 0
	// unless the batch of messages was full.
	Backlog time.Duration
	// Busy reports whether the call did nothing because another cleanup was running.
	Busy bool
}

// PoolStats describes the usage of a store's connection pools.
type PoolStats struct {
	Active, Idle, Max int
	// Allowed is how many connections the server accepts from all clients of this role. It is 0 if that is unknown.
	Allowed int
	// Waits counts the calls that had to wait for a connection.
	Waits int64
}
