package persistence

import (
	"context"
	"time"
)

// Erasures records which accounts are being erased, and deletes their data. Each method does a
// bounded amount of work, and is safe to repeat. Package server/erasure calls them in order.
type Erasures interface {
	// RequestErasure records that an account must be erased, unless that is already recorded.
	RequestErasure(ctx context.Context, account string) error
	// FindErasure returns the unfinished erasure of an account, or nil.
	FindErasure(ctx context.Context, account string) (*Erasure, error)
	// ErasingAccounts returns up to limit accounts whose erasure is unfinished.
	ErasingAccounts(ctx context.Context, limit int) ([]string, error)
	// TakeErasure reserves the erasure that has waited longest for holder, or returns nil.
	TakeErasure(ctx context.Context, holder string, lease time.Duration) (*Erasure, error)
	// SaveErasure stores the progress of e, and reserves it for lease from now. It returns false if
	// e has another holder, or is finished.
	SaveErasure(ctx context.Context, e Erasure, lease time.Duration) (held bool, err error)
	// FinishErasure deletes the record of e, unless it has another holder.
	FinishErasure(ctx context.Context, e Erasure) error

	// EraseMessages turns the application messages in a range into tombstones without a sender or a
	// report tag. It keeps commits and proposals.
	EraseMessages(ctx context.Context, r SentRange) error
	// ForgetMember deletes a former member's row, periods and welcomes. It also removes the DID from
	// the rows of those whom it has added, unless they block it.
	ForgetMember(ctx context.Context, convo, did string) error
	// EraseAccountRows deletes up to limit rows of each kind that belong to an account rather than to a
	// conversation, and ends its uploads. more is false if none are left.
	EraseAccountRows(ctx context.Context, account string, limit int) (more bool, err error)

	// AbandonedConvos examines up to limit conversations that a member has left at least kept ago, and
	// returns those for which PurgeConvo has work. It does not examine one that has members again until the
	// next of them leaves. after and next are zero at the start and at the end. It examines none while the
	// legacy server uses the database.
	AbandonedConvos(ctx context.Context, after Departure, kept time.Duration, limit int) (ids []string, next Departure, err error)
	// PurgeConvo deletes a part of a conversation that everybody has left, and reports whether more
	// remains. It does nothing to any other conversation.
	//
	// An empty row keeps the id in use while an actor has the conversation in memory, or a predecessor
	// names it as its successor.
	PurgeConvo(ctx context.Context, p Purge) (more bool, err error)
}

// Erasure is an erasure that is not finished.
type Erasure struct {
	Account     string
	RequestedAt time.Time
	// Holder identifies who works on it.
	Holder string
	// Step, Position and Seq are its progress. They start at their zero values.
	Step, Position string
	Seq            int64
}

// SentRange selects the rows that a member has sent to a conversation, with From <= seq < To.
type SentRange struct {
	Convo, Sender string
	From, To      int64
}

// SentWindow is the width of a [SentRange] that one call can handle. The log has no index by sender.
const SentWindow = 2000

// Departure is a conversation, and when a member has last left it.
type Departure struct {
	At    time.Time
	Convo string
}

// Purge is the input of [Erasures.PurgeConvo].
type Purge struct {
	Convo string
	// Kept is how long former members can still read the conversation, apart from the DID Erased.
	Kept   time.Duration
	Erased string
	// Limit is the number of rows of the log to delete.
	Limit int
}

// Forever is a [Purge.Kept] that never ends.
const Forever = 100 * 365 * 24 * time.Hour
