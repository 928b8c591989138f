package persistence

import (
	"context"
	"time"

	"catbird/conversation"
)

// Store is the complete interface to Catbird's database. Callers declare their own interfaces with
// only the few methods that they use.
//
// All methods are safe for concurrent use. They block until the database has
// responded or ctx is done. They return [ErrUnavailable], wrapped, if the database is
// unreachable, and a *[conversation.Error] for errors that the client receives.
type Store interface {
	Sessions
	Nodes
	Claims
	Writes
	Reads
	Joins
	Devices
	HistoryRequests
	Bookmarks
	Links
	Notices
	Blocks
	Deletions
	Reports
	Bans
	AllowList
	Usage
	Accounts
	Contacts
	AccessTokens
	Revocations
	DeviceKeys
	SigningKeys
	PushMarks
	PushSubscriptions
	Alerts
	Tails
	Archiving
	Summaries
	Updates
	Uploads
	Backups
	FileStores
	Erasures
	Decisions
	LiveUploads
	Exports
	Jobs
	Shares
	Operations
}

// Sessions tracks which nodes are alive. A node renews its session by incrementing a counter. If
// the counter does not change for the session's TTL, as measured by another node, that node may end
// the session.
type Sessions interface {
	// StartSession stores a new session with counter 0.
	StartSession(ctx context.Context, s Session) error
	// RenewSession increments the counter of a session. It returns
	// ErrSessionExpired if the session has ended. Other calls do not delay it.
	RenewSession(ctx context.Context, id string) error
	// LiveSessions returns all sessions that have not ended.
	LiveSessions(ctx context.Context) ([]Session, error)
	// EndStalledSession ends a session if its counter still equals seen. ended reports whether this
	// call ended it.
	EndStalledSession(ctx context.Context, id string, seen int64) (ended bool, err error)
	// EndSession ends the caller's session, which voids all of its claims.
	EndSession(ctx context.Context, id string) error

	// RequestRelease asks the session that owns a conversation to release it. It is
	// for owners that cannot be reached over the network.
	RequestRelease(ctx context.Context, ownerSession, convo string) error
	// ReleaseRequests returns and deletes the conversations that other nodes have
	// asked session to release.
	ReleaseRequests(ctx context.Context, session string) ([]string, error)
}

// Claims tracks which session owns a conversation, that is, serves it from memory.
type Claims interface {
	// Peek reads conversations without a lock or a write, for an append that claims them; see
	// [conversation.WriteBatch].Claim. Results are in the same order as ids. A result is nil if the conversation does
	// not exist, or if only Claim can load it because another program may have written to its log.
	Peek(ctx context.Context, ids []string) ([]*Peek, error)
	// Claim claims conversations for session and loads them. A claim is granted if the conversation
	// is unclaimed, or is claimed by an expired session or by session itself. Every granted claim
	// increases the fence. Claim returns ErrSessionExpired if session has ended. Results are in the
	// same order as ids, which must be distinct.
	Claim(ctx context.Context, session string, ids []string) ([]ClaimResult, error)
	// Release releases each claim that session still holds with the same fence. The caller must
	// drop its in-memory state first.
	Release(ctx context.Context, session string, claims []Claim) error
}

// Writes contains the methods that change conversations.
type Writes interface {
	// Append stores each batch whose conversation still has the version on which the batch is
	// based. The batches must be for different conversations. Outcomes are in the same order as
	// batches. After ErrOutcomeUnknown, any of the batches may have been stored.
	Append(ctx context.Context, batches []*conversation.WriteBatch) ([]AppendOutcome, error)
	// Lookup returns the results of earlier requests, or nil for requests that were not executed.
	// convos[i] is the conversation of requests[i].
	Lookup(ctx context.Context, convos []string, requests []RequestKey) ([]*conversation.PriorResult, error)
	// LoadGroup reads the group of a protected conversation; see [conversation.ErrNeedsGroup].
	LoadGroup(ctx context.Context, convo string) (conversation.GroupSource, error)
	// LoadConsent reads who has not accepted a conversation; see [conversation.ErrNeedsConsent].
	LoadConsent(ctx context.Context, convo string) (conversation.Consent, error)
	// ExecuteDirect executes a request in one transaction, without a claim: it locks
	// the conversation, looks for the result of an earlier attempt, loads the state,
	// decides and appends. It returns an *OwnedElsewhereError if a live session owns
	// the conversation, even if it is the session of the calling node.
	ExecuteDirect(ctx context.Context, r *conversation.Request, env conversation.Env) (conversation.Result, error)
	// Create stores a new conversation. If the request was executed before, Create returns the
	// original response, and repeated is true. If the ID belongs to another conversation, it
	// returns ConvoAlreadyExists.
	Create(ctx context.Context, c CreateRequest) (response []byte, repeated bool, err error)
	// UpdateUnread includes new messages in the unread counts of conversations.
	// Readers get exact counts without it, but at a higher cost.
	UpdateUnread(ctx context.Context, convos []string) error
	// MarkRead marks messages up to seq as read by an active member. It returns seq, or the end of
	// the log if that is lower, and 0 if none of these messages was unread. It never decreases what
	// the caller has read, and does not wait for changes of the conversation.
	MarkRead(ctx context.Context, convo, caller string, seq int64) (marked int64, err error)
}

// Reads contains the methods that read conversations. They change nothing, and need no owner. Each call
// sees one consistent snapshot. Callers who are not members get NotMember. Current and former members
// can read the log of every period of their membership. Invitees of a protected conversation get
// NotAccepted from Messages, Commits and GroupInfo, except with [MessagesQuery].Preview.
type Reads interface {
	// Epoch returns the current epoch.
	Epoch(ctx context.Context, convo, caller string) (int64, error)
	// Messages returns a page of the log.
	Messages(ctx context.Context, q MessagesQuery) (MessagesPage, error)
	// Commits returns the commits in a range of epochs.
	Commits(ctx context.Context, q CommitsQuery) (CommitsPage, error)
	// Convos returns a page of the caller's conversations.
	Convos(ctx context.Context, q ConvosQuery) (ConvosPage, error)
	// Memberships returns the memberships of the given accounts. If convos is nil, it returns their
	// active memberships in all conversations. Otherwise it returns their active and ended
	// memberships in convos.
	Memberships(ctx context.Context, dids, convos []string) ([]Membership, error)
	// Unread returns the active members who have an unread message up to seqs[i] in convos[i], and
	// who have accepted that conversation or a predecessor, unless they have muted it. It reads each
	// member and each recent message once.
	Unread(ctx context.Context, convos []string, seqs []int64) ([]UnreadCount, error)
	// Convo returns a conversation as the caller sees it.
	Convo(ctx context.Context, convo, caller string) (ConvoView, error)
	// Roster returns the members of a conversation with their roles. If since is the Cursor of an earlier
	// Roster, the result may be partial. Any other value selects the whole list.
	Roster(ctx context.Context, convo, caller, since string) (Roster, error)
	// Roles is like Roster, but may return only the members that determine the admins.
	Roles(ctx context.Context, convo, caller string) (Roster, error)
	// Accepted reports whether a current or former member has accepted its latest membership.
	Accepted(ctx context.Context, convo, caller string) (bool, error)
	// PastGroup reads what leads to the public state of an epoch, whose commit has this seq. It is empty if no
	// state is kept for that. Stores keep the first state that a commit replaces, and then every 256th.
	PastGroup(ctx context.Context, convo string, epoch, seq int64) (conversation.PastGroup, error)
	// GroupInfo returns the GroupInfo of the current epoch, or GroupInfoNotFound.
	GroupInfo(ctx context.Context, convo, caller string) (GroupInfo, error)
	// PendingWelcomes returns the sorted IDs of conversations that have an unconsumed welcome for a
	// device. It returns at most limit IDs, all greater than after.
	PendingWelcomes(ctx context.Context, caller, device, after string, limit int) ([]string, error)
	// AllPendingWelcomes is like PendingWelcomes, but includes the welcomes of periods of
	// membership that have ended.
	AllPendingWelcomes(ctx context.Context, caller, device, after string, limit int) ([]string, error)
	// NextWelcome returns a device's oldest unconfirmed welcome with a seq above afterSeq, from any
	// period of membership. It returns WelcomeNotFound if there is none.
	NextWelcome(ctx context.Context, convo, caller, device string, afterSeq int64) (WelcomeView, error)
}

// Joins records how members take up their invitations. Any node can call its methods, whichever owns
// the conversation.
type Joins interface {
	// Welcome returns a device's newest unconsumed welcome and marks it as fetched.
	// It returns WelcomeNotFound if there is none.
	Welcome(ctx context.Context, convo, caller, device string) (WelcomeView, error)
	// ConfirmWelcome marks the newest welcome as consumed, or as available again.
	ConfirmWelcome(ctx context.Context, convo, caller, device string, success bool) error
	// ConfirmWelcomes marks a device's welcomes up to seq as consumed, in every period of
	// membership. It succeeds if there are none.
	ConfirmWelcomes(ctx context.Context, convo, caller, device string, seq int64) error
	// Accept records that a member consents to the conversation. Sending a message has the same
	// effect in a plain conversation. If an invitee has the creator's role, it passes to the caller.
	// It returns NotMember if a block hides the invitation.
	Accept(ctx context.Context, convo, caller string) error
}

// Devices stores the devices of accounts, and the key packages that are used to add those devices
// to conversations.
type Devices interface {
	// PublishKeyPackages registers a device and stores its key packages, all or none. Key packages
	// that were already published are left unchanged, and used ones are ignored. It returns TooManyDevices or
	// TooManyKeyPackages if a limit would be exceeded. If p.Request has an idempotency key, a retry
	// has no effect. It checks p.Origin against the account's revocation in the same transaction.
	PublishKeyPackages(ctx context.Context, p KeyPackageUpload) (DeviceChange, error)
	// ListKeyPackages returns the usable key packages of a device, oldest first, without data.
	ListKeyPackages(ctx context.Context, did, device string) ([]KeyPackage, error)
	// FindKeyPackages returns one random usable key package for each device and cipher suite, in
	// the order of the DIDs, but a last-resort key package only if there is no other. It returns
	// TooManyDids if the total size exceeds q.MaxBytes.
	FindKeyPackages(ctx context.Context, q KeyPackagesQuery) ([]KeyPackage, error)
	// ListDevices returns the devices of accounts, ordered by DID and ID. Key packages and
	// memberships that were stored without a device ID belong to an implicit device with the ID "",
	// which is listed until it is removed.
	ListDevices(ctx context.Context, dids []string) ([]Device, error)
	// PresentDevices is ListDevices without the devices that were last seen [conversation.AbsentAfter] ago or
	// earlier. A partial Roster has their return at once, and their absence after the next DeleteExpired.
	PresentDevices(ctx context.Context, dids []string) ([]PresentDevice, error)
	// DeviceDetails returns the devices that ListDevices returns for did, with their times.
	DeviceDetails(ctx context.Context, did string) ([]DeviceDetails, error)
	// DeviceRemovedAt returns when a device was last removed, or nil if it is not among the account's
	// newest [conversation.MaxRemovedDevices] removals. It may have registered again since.
	DeviceRemovedAt(ctx context.Context, did, device string) (*time.Time, error)
	// RemovalsSince returns the second in which the database began to record removals. A device that
	// was removed earlier has left no trace.
	RemovalsSince(ctx context.Context) (time.Time, error)
	// RemovedDevices returns the ids of did's devices that were removed and have not registered again.
	RemovedDevices(ctx context.Context, did string) ([]string, error)
	// RemoveDevice deletes a device with its key packages, pending welcomes and access tokens. It
	// records the removal even if the device is not registered.
	RemoveDevice(ctx context.Context, did, device string) (DeviceChange, error)
}

// ValidToken is an access token, with the DID that it was stored for and how much longer it is valid.
type ValidToken struct {
	Hash  []byte
	DID   string
	Valid time.Duration
	// Device is the device whose key has started the session, or "".
	Device string
}

// AccessTokens stores the access tokens of API clients, keyed by their SHA-256 hashes. Expiry uses
// the database's clock, so clock skew between nodes does not matter.
type AccessTokens interface {
	// AddAccessToken stores a token for did that is valid for lifetime, and returns when it
	// expires. An account keeps its newest max tokens from service tokens, and as many from each device's
	// key, so that a device cannot displace the sessions of others. Older ones are deleted.
	//
	// If the account has revoked origin, AddAccessToken changes nothing and returns ExpiredToken. Otherwise the token is
	// stored before a concurrent RevokeTokens returns.
	AddAccessToken(ctx context.Context, hash []byte, did, device string, origin TokenOrigin, lifetime time.Duration, max int) (expires time.Time, err error)
	// FindAccessTokens returns those of the tokens that are valid, in any order.
	FindAccessTokens(ctx context.Context, hashes [][]byte) ([]ValidToken, error)
	// DeleteAccessTokens deletes one token of an account, or all of them if hash is nil. It
	// returns the deleted tokens.
	DeleteAccessTokens(ctx context.Context, account string, hash []byte) ([]AccessToken, error)
}

// Operations contains the methods for administration and maintenance.
type Operations interface {
	// Ping checks that the database responds.
	Ping(ctx context.Context) error
	// Overview returns a summary of a conversation for operators.
	Overview(ctx context.Context, convo string) (Overview, error)
	// Owner returns the owner of a conversation. owned is false if no live session has
	// claimed it.
	Owner(ctx context.Context, convo string) (owner Owner, owned bool, err error)
	// Growth returns the size of the database, and estimates how fast it grows.
	Growth(ctx context.Context) (Growth, error)
	// Integrity checks the log rows written since the given time, or all rows if since is zero.
	Integrity(ctx context.Context, since time.Time) (Integrity, error)
	// DeleteExpired deletes one batch of each kind of expired rows. It also updates
	// unread counts that a crashed node did not update. Only one node can run it at a
	// time; others get CleanupCounts.Busy.
	DeleteExpired(ctx context.Context, r Retention, batch int) (CleanupCounts, error)
	// Stats returns connection statistics.
	Stats() PoolStats
	// Backlog returns how long requests have been waiting for a connection, or 0 if few are. It never blocks.
	Backlog() time.Duration
	// Close waits for running calls and closes all connections.
	Close() error
}
