package conversation

import "time"

const (
	// MaxBlocks is how many accounts one account can block.
	MaxBlocks = 10_000
	// InvitationWindow is how long an invitation counts toward [InvitationLimits].
	InvitationWindow = 7 * 24 * time.Hour
	// InvitationRecordLife is how long a store remembers that an invitation was not accepted. A
	// block hides the welcome of such an invitation, so the record lasts as long as the welcome.
	InvitationRecordLife = 90 * 24 * time.Hour
)

// InvitationLimits limit the invitations of the last [InvitationWindow] that were not accepted. An
// invitation is pending until the invitee accepts, or until its membership ends. All limits apply
// to accounts, see [Account].
//
// Adding a member of a replaced conversation to its successor for the first time is exempt if the
// member had accepted, and otherwise subject only to Pair.
//
// The invitations of an account that the invitee has blocked do not count toward Crowded and
// Invitee. They are refused under the same conditions as all others, so that no refusal reveals a block.
type InvitationLimits struct {
	Inviter int64 // from one account, pending or ended
	Pair    int64 // from one account to another, pending or ended
	Ended   int64 // from one account to another that were declined or withdrawn
	// Crowded is the number of pending invitations to one account from which each inviter can have
	// only one. A few accounts therefore cannot fill Invitee.
	Crowded int64
	Invitee int64 // pending, to one account
}

// DefaultInvitationLimits returns the limits of a server that has rate limits.
func DefaultInvitationLimits() *InvitationLimits {
	return &InvitationLimits{Inviter: 10_000, Pair: 100, Ended: 10, Crowded: 500, Invitee: 2_000}
}

// ErrTooManyBlocks refuses a block beyond [MaxBlocks].
var ErrTooManyBlocks = NewError(TooManyBlocks, "an account can block at most %d others; unblock one first", MaxBlocks)

// NewInvitationLimitError returns the error for a change that exceeds [InvitationLimits]. invitee is
// the account that cannot be invited, or "" if the inviter has reached its own limit.
func NewInvitationLimitError(invitee string) *Error {
	if invitee == "" {
		return NewError(InvitationLimit, "too many of your recent invitations were not accepted; try again later, or let another member invite")
	}
	return NewError(InvitationLimit, "%s has not accepted too many recent invitations; leave this account out, or try again later", invitee)
}

// Invitations returns the members whom another account adds in this batch, including those who
// leave again.
func (b *WriteBatch) Invitations() []MemberChange {
	var invitations []MemberChange
	for i := range b.Members {
		if m := &b.Members[i]; m.Joined && Account(m.AddedBy) != Account(m.DID) {
			invitations = append(invitations, *m)
		}
	}
	return invitations
}

// Refusable reports whether the store can refuse c because of rows outside its conversation. Such
// a change must be alone in its batch.
func (c *Change) Refusable() bool {
	return len(c.KeyPackages) > 0 || c.ReplacedBy != "" || c.Completes != "" || c.InvitationLimits != nil || c.Row != nil && len(c.Row.Attachments) > 0
}

// Refusable reports whether the change in b is refusable, see [Change.Refusable].
func (b *WriteBatch) Refusable() bool {
	return len(b.KeyPackages) > 0 || b.ReplacedBy != "" || b.Completes != "" || b.InvitationLimits != nil || b.RowWithAttachments() != nil
}
