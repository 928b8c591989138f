package persistence

import (
	"context"
	"time"
)

// Bans stores the accounts that the operator has banned.
type Bans interface {
	// Ban bans an account. For a banned account, it replaces the reason unless that is "".
	Ban(ctx context.Context, account, reason string) error
	// Unban ends a ban, if there is one.
	Unban(ctx context.Context, account string) error
	// ListBans returns up to limit bans, ordered by account, that come after the account after.
	ListBans(ctx context.Context, after string, limit int) ([]Ban, error)
}

// Ban is a banned account.
type Ban struct {
	Account   string    `json:"did"`
	Reason    string    `json:"reason"`
	CreatedAt time.Time `json:"createdAt"`
}

// BansVersion is a random number that changes with the set of banned accounts, or 0 if there has never been a ban.
type BansVersion int64
