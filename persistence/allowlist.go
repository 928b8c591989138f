package persistence

import "context"

// AllowList stores which accounts the operator has allowed on a private service. Each entry is a [Decision] with the
// subject [SubjectAccess], so it changes the [DecisionsVersion], and a restore does not undo it.
type AllowList interface {
	// SetAccess stores [ActionAllow] or [ActionDisallow], with a later time than the account's previous entry.
	SetAccess(ctx context.Context, account string, action Action) error
	// ListAccess returns up to limit entries, ordered by account, that come after the account after.
	ListAccess(ctx context.Context, after string, limit int) ([]Decision, error)
}
