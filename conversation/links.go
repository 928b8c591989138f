package conversation

import (
	"time"

	"catbird/mls"
)

// Limits of invitation links.
const (
	MaxLinks        = 100 // of one account
	MaxLinkRecord   = 6 << 10
	MaxLinkLife     = 31 * 24 * time.Hour
	MaxJoinRequests = 100 // of one link that were not let in, including refused ones and those of erased accounts
	MaxAsked        = 100 // how many of its own requests an account can list
)

// JoinRequestLabel is the label with which a link's key signs the account that asks to join.
const JoinRequestLabel = "blue.catbird.mls.joinRequest"

// The errors of a request to join.
var (
	ErrLinkNotFound   = NewError(LinkNotFound, "this link is wrong, has expired or was turned off; ask for a new one")
	ErrLinkFull       = NewError(LinkFull, "this link has too many requests; try again when an admin has answered them, or has replaced the link")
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
	field, _, ok := readLinkFields(record, 3)
	return string(field), ok
}

// FixedLinkRecord returns the part of a record that never changes: all before its list of admins. It verifies no
// signature.
func FixedLinkRecord(record []byte) []byte {
	_, rest, _ := readLinkFields(record, 5)
	return record[:len(record)-len(rest)]
}

// readLinkFields reads the first n of the conversation, the link key, the device, its key and its signature.
func readLinkFields(record []byte, n int) (last, rest []byte, ok bool) {
	const version, expiry = 1, 8
	for _, skip := range []int{version, 0, expiry, 0, 0}[:n] {
		if len(record) < skip {
			return nil, nil, false
		}
		if last, record, ok = readVector(record[skip:]); !ok {
			return nil, nil, false
		}
	}
	return last, record, true
}
