package persistence

import (
	"context"
	"time"
)

// EntryOverhead is what a row of the log counts toward a quota, in addition to its ciphertext.
const EntryOverhead = 256

// Usage measures what accounts use of their quotas. Accounts include their DIDs with a fragment.
//
// Writes to the log maintain no counter. Instead, nodes add up what they have written in an estimate
// that only rises. An exact count replaces the estimate once that reaches the quota.
type Usage interface {
	// CountConvos returns the number of conversations that an account has created or accepted, and
	// that it has neither left nor seen replaced.
	CountConvos(ctx context.Context, account string) (int64, error)
	// AddUsage adds bytes[i] to the estimate of accounts[i]. The accounts must be sorted and distinct.
	AddUsage(ctx context.Context, accounts []string, bytes []int64) error
	// ListUsage returns up to limit accounts whose estimate is at least bytes, those with the oldest
	// count first.
	ListUsage(ctx context.Context, bytes int64, limit int) ([]AccountUsage, error)
	// CountUsage adds up the readable messages and commits that an account has sent, its bookmarks and notices,
	// stores the result, and returns it. It reads the logs of all conversations of the account.
	CountUsage(ctx context.Context, account string) (int64, error)
}

// AccountUsage is the last exact count of an account's stored bytes.
type AccountUsage struct {
	Account   string
	Counted   int64
	CountedAt time.Time
}
