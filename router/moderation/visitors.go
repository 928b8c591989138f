package moderation

import (
	"context"
	"errors"
	"slices"
	"time"

	"catbird/persistence"
)

// catchUpTimeout is how long a refused request waits for the current list.
const catchUpTimeout = 2 * time.Second

// IsUnlisted reports whether err refuses an account only because a private service has not allowed it.
func (g *Gate) IsUnlisted(err error) bool { return g != nil && errors.Is(err, g.errNotAllowed) }

// Refused returns those of dids that [Gate.Admit] refuses.
func (g *Gate) Refused(ctx context.Context, dids []string) []string {
	if slices.ContainsFunc(dids, func(did string) bool { return g.IsUnlisted(g.Check(did)) }) {
		g.catchUp(ctx)
	}
	return slices.DeleteFunc(slices.Clone(dids), func(did string) bool { return g.Check(did) == nil })
}

// catchUp waits for a Refresh that begins after the call. Concurrent callers share one Refresh, so requests of accounts
// that are not allowed cannot occupy more than one connection to the database. If the Refresh fails, the accounts stay
// refused.
func (g *Gate) catchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	_ = g.refreshAfter(ctx, g.begun.Load())
}

// Contact returns whom an account that is not allowed should ask. It may be empty.
func (g *Gate) Contact() string { return g.policy.Contact }

// Admissions returns what is stored about each of accounts, in their order.
func (g *Gate) Admissions(ctx context.Context, accounts ...string) ([]persistence.Admission, error) {
	return g.store.Admissions(ctx, accounts)
}

// CheckVisitor returns AccountNotAllowed unless a link of inviter can let an unlisted account in.
func (g *Gate) CheckVisitor(ctx context.Context, account, inviter string) error {
	found, err := g.Admissions(ctx, account, inviter)
	switch {
	case err != nil:
		return err
	case found[0].Access == persistence.ActionDisallow, (*g.locked.Load())[account] != "",
		!found[1].MayInvite, g.Check(inviter) != nil, len(g.Allowed()) >= MaxAllowed:
		return g.errNotAllowed
	}
	return nil
}

// AdmitVisitor allows an account that has passed CheckVisitor. It returns the refusal if the operator has decided
// otherwise in the meantime.
func (g *Gate) AdmitVisitor(ctx context.Context, account, inviter string) error {
	if err := g.store.AdmitVisitor(ctx, account, inviter); err != nil {
		return err
	}
	if err := g.Refresh(ctx); err != nil {
		return err
	}
	return g.Check(account)
}
