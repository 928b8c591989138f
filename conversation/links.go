package conversation

import (
	"time"

	"catbird/mls"
)

// Limits of invitation links.
const (
	MaxLinks        = 100 // of one account
	MaxLinkRecord   = 1 << 10
	MaxLinkLife     = 31 * 24 * time.Hour
	MaxJoinRequests = 100 // of one link that were not let in, including refused ones and those of erased accounts
	MaxAsked        = 100 // how many of its own requests an account can list
)

// JoinRequestLabel is the label with which a link's key signs the account that asks to join.
const JoinRequestLabel = "blue.catbird.mls.joinRequest"

// The errors of a request to join.
var (
	ErrLinkNotFound   = NewError(LinkNotFound, "this link is wrong, has expired or was turned off; ask for a new one")
	ErrLinkFull       = NewError(LinkFull, "this link has too many requests; ask for a new one")
	ErrCreatorBlocked = NewError(CreatorBlocked, "you have blocked the creator of this link; unblock that account first")
)

// VerifyJoinRequest reports whether the link's key has signed the account.
func VerifyJoinRequest(linkKey []byte, account string, signature []byte) bool {
	return mls.VerifyEd25519(linkKey, JoinRequestLabel, []byte(account), signature)
}

// Roles returns the roles of the restored group. It avoids building the tree if the stored group is current.
func (src *GroupSource) Roles() Roles {
	if info, err := mls.ParseGroupInfo(src.Info); err == nil && src.Epoch == src.CurrentEpoch {
		if roles, err := parseRoles(info.Context.Extensions); err == nil {
			return roles
		}
	}
	return src.Restore().roles
}

// LinkDevice returns the device that a link's record names as its signer. It does not verify the signature.
func LinkDevice(record []byte) (device string, ok bool) {
	const version, expiry = 1, 8
	var field []byte
	for _, skip := range []int{version, 0, expiry} { // before the conversation, the link key and the device
		if len(record) < skip {
			return "", false
		}
		if field, record, ok = readVector(record[skip:]); !ok {
			return "", false
		}
	}
	return string(field), true
}
