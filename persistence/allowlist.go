package persistence

import "context"

// AllowList stores which accounts the operator has allowed on a private service. Each entry is a [Decision] with the
// subject [SubjectAccess], so it changes the [DecisionsVersion], and a restore does not undo it.
type AllowList interface {
	// SetAccess stores [ActionAllow] or [ActionDisallow], with a later time than the account's previous entry.
	SetAccess(ctx context.Context, account string, action Action) error
	// ListAccess returns up to limit entries, ordered by account, that come after the account after.
	ListAccess(ctx context.Context, after string, limit int) ([]Decision, error)
	// AllowInviting gives an allowed account the right to let visitors in with its links. The right ends when SetAccess
	// next replaces the account's entry.
	AllowInviting(ctx context.Context, account string) error
	// AdmitVisitor allows an account and records its inviter. It does nothing if the account already has an entry or a
	// ban, or if the inviter lacks the right to invite.
	AdmitVisitor(ctx context.Context, account, inviter string) error
	// Admissions returns one result for each of accounts, in their order.
	Admissions(ctx context.Context, accounts []string) ([]Admission, error)
	// IsPrivate returns the last value of SetPrivate, or false.
	IsPrivate(ctx context.Context) (bool, error)
	// SetPrivate records whether the service is private. That is not a [Decision].
	SetPrivate(ctx context.Context, private bool) error
}

// Admission is what an [AllowList] has about an account. Only Access is a [Decision], so a restore can lose the rest.
type Admission struct {
	Access    Action // "" without an entry
	MayInvite bool
	InvitedBy string // the account whose link has let this account in, or ""
}
