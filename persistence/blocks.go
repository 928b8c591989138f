package persistence

import (
	"context"
	"time"
)

// Blocks stores which accounts an account has blocked. Accounts have no fragment, see
// [catbird/conversation.Account].
//
// A blocked account can neither find nor use the blocker's key packages. Its invitations are stored
// like all others, but while the block lasts they are hidden from the blocker: Convos, Convo,
// Memberships and the methods that return welcomes behave as if it had not been added. An
// invitation to the successor of a conversation that the blocker has accepted is not hidden.
type Blocks interface {
	// Block adds an account to the blocks of caller's account, unless it is there already. It
	// returns TooManyBlocks if there would be more than limit.
	Block(ctx context.Context, caller, blocked string, limit int) ([]Invitation, error)
	// Unblock removes an account from the blocks of caller's account, if it is there.
	Unblock(ctx context.Context, caller, blocked string) ([]Invitation, error)
	// ListBlocks returns at most limit blocks of an account, ordered by DID, all after the DID after.
	ListBlocks(ctx context.Context, account, after string, limit int) ([]Block, error)
}

// Block is a blocked account.
type Block struct {
	DID       string
	CreatedAt time.Time
}

// Invitation is a pending invitation that Block or Unblock may have hidden or revealed. They return
// those of the caller, of its account, and of the account's other DIDs that have a device.
type Invitation struct{ Convo, DID string }
