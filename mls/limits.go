package mls

// Input that exceeds a limit is refused with [TooLarge]. Sizes are in bytes.
const (
	MaxLeaves          = 1 << 14  // leaves of a tree, including blank ones
	MaxProposals       = 1 << 12  // proposals in one commit
	MaxExtensions      = 64       // extensions in one list
	MaxCapabilities    = 64       // entries in one list of supported or required capabilities
	MaxExternalSenders = 64       // entries in the external_senders extension
	MaxGroupIDSize     = 1 << 10  // a group ID
	MaxLeafNodeSize    = 16 << 10 // one leaf, including its credential and extensions
	MaxKeyPackageSize  = 32 << 10 // one key package
	MaxExtensionsSize  = 1 << 20  // all extensions of a group context together
	MaxMessageSize     = 8 << 20  // a commit or proposal
	MaxTotalLeafSize   = 11 << 20 // all leaves of a tree together
	MaxGroupInfoSize   = 20 << 20 // a GroupInfo or Welcome, which may contain the tree
	MaxTreeSize        = MaxTotalLeafSize + maxTotalParentSize
	maxTotalParentSize = 5 << 20 // more than the parent nodes of any valid tree need
	maxNodes           = 2*MaxLeaves - 1
)

func checkSize(what string, size, limit int) error {
	if size > limit {
		return refuse(TooLarge, "%s has %d bytes, more than %d", what, size, limit)
	}
	return nil
}
