package conversation

import "time"

// Limits of the client API. Sizes are in bytes after decoding.
//
// MaxWelcome and MaxCommit suffice for a group of 1,000 members with X-Wing, whose public keys
// have 1,216 bytes. Its welcome for 100 new members has 1,000 leaves of about 1.5 KiB, 999
// parents of about 1.3 KiB and 100 secrets of 1.3 KiB: 2.9 MiB. Its largest commit has 1.2 KiB
// for each member and 50 key packages of 3 KiB: 1.3 MiB.
const (
	MaxGroupID          = 128 // characters of hex
	MaxInitialMembers   = 100
	MaxAddMembers       = 50
	MaxName             = 128 // characters
	MaxDescription      = 512 // characters
	MaxMessage          = 10 << 20
	MaxCommit           = 4 << 20 // see MaxWelcome
	MaxWelcome          = 4 << 20
	MaxGroupInfo        = 4 << 20 // contains the same tree as a welcome
	MaxKeyPackage       = 64 << 10
	MaxKeyPackages      = 100                                  // unconsumed, per device and cipher suite
	MaxKeyPackageDIDs   = 100                                  // in one query
	MaxKeyPackageHashes = (MaxInitialMembers + 1) * MaxDevices // in one change
	MaxKeyPackageLife   = 90 * 24 * time.Hour
	MaxKeyPackageUses   = 10 // see KeyPackageUse
	KeyPackageWindow    = 24 * time.Hour
	MaxClientID         = 64   // characters of a msgId
	MaxIdempotencyKey   = 256  // characters
	MaxDID              = 512  // characters
	MaxEmbedType        = 64   // characters
	MaxEmbedURI         = 2048 // characters
	MaxPushEndpoint     = 2048
	MaxPushURL          = 256
	MinPushSize         = 1024
	MaxPushSize         = 4096
	MaxPage             = 100
	DefaultPage         = 50
	MaxCommits          = 500
	MaxResponseBytes    = 16 << 20 // payload of one response
	MaxMissedCommits    = 100      // in the response to an EpochMismatch
	MaxMissedBytes      = 4 << 20
)

// Limits of protected conversations. A group within them is within the limits of package mls, so no
// member can fill it up to where the others cannot commit or join.
const (
	MaxLeaf             = 1 << 10
	MaxAccountLeaves    = 32
	MaxGroupLeaves      = 6000
	ReservedLeaves      = 4         // that an account can have by external commits, even in a full group
	MaxRoles            = 256 << 10 // the extension
	MaxCommitData       = 128 << 10 // the authenticated data of a commit
	MaxBookmark         = 1 << 10
	MaxRoster           = 256 << 10 // of a bookmark
	MaxProposal         = 4 << 10
	MaxPendingProposals = 256
	MaxCatchUp          = 1000 // rows; see GroupSource
	MaxCatchUpBytes     = 32 << 20

	// An account can store CommitBurst commits and proposals at once, and then one per interval.
	CommitBurst           = 100
	CommitInterval        = time.Second
	CommitIntervalPerLeaf = 5 * time.Millisecond
)

// Policy contains the settings for conversations. The zero value is not useful: start with
// [DefaultPolicy].
type Policy struct {
	// MaxMembers is the maximum number of active members of a conversation.
	MaxMembers int
	// AnyMemberRemoves allows every member to remove others, as MLS does. If it is false, only the
	// creator may.
	AnyMemberRemoves bool
	// NoCommitLimit lets members of protected conversations commit as often as they like.
	NoCommitLimit bool
	// Retention is how long application messages are kept. Zero means forever.
	Retention time.Duration
	// Evictable lets the store delete a message and its files after [ShortRetention] if space runs out.
	Evictable bool
	// Invitations limits invitations. Nil means no limit.
	Invitations *InvitationLimits
}

// RetentionCoversIdempotency reports whether messages are kept at least as long as idempotency
// keys. Only then does the log show whether a message with a key is stored.
func (p Policy) RetentionCoversIdempotency() bool {
	return p.Retention == 0 || p.Retention >= IdempotencyWindow
}

// DefaultPolicy returns the default settings.
func DefaultPolicy() Policy {
	return Policy{MaxMembers: 1000, Retention: LongRetention}
}

// CipherSuites are the supported cipher suites: the seven of RFC 9420 section 17.1 and X-Wing.
var CipherSuites = map[string]uint16{
	"MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519":        0x0001,
	"MLS_128_DHKEMP256_AES128GCM_SHA256_P256":             0x0002,
	"MLS_128_DHKEMX25519_CHACHA20POLY1305_SHA256_Ed25519": 0x0003,
	"MLS_256_DHKEMX448_AES256GCM_SHA512_Ed448":            0x0004,
	"MLS_256_DHKEMP521_AES256GCM_SHA512_P521":             0x0005,
	"MLS_256_DHKEMX448_CHACHA20POLY1305_SHA512_Ed448":     0x0006,
	"MLS_256_DHKEMP384_AES256GCM_SHA384_P384":             0x0007,
	"MLS_256_XWING_CHACHA20POLY1305_SHA256_Ed25519":       0x004D,
}
