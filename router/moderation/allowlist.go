package moderation

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"catbird/conversation"
	"catbird/persistence"
)

// MaxAllowed is the number of allowed accounts that each node can keep in memory.
const MaxAllowed = 100_000

// Policy is the part of a node's settings that decides who may use the service.
type Policy struct {
	// Private admits only allowed accounts, also if there are none.
	Private bool
	// Allowed accounts are admitted until the operator disallows them.
	Allowed []string
	// Contact is whom other accounts should ask. It may be empty.
	Contact string
}

// accounts is a sorted list of DIDs.
type accounts []string

func (a accounts) has(did string) bool {
	_, found := slices.BinarySearch(a, did)
	return found
}

// Private reports whether the Gate admits only allowed accounts.
func (g *Gate) Private() bool { return g.private.Load() }

// MakePrivate admits only allowed accounts, whatever the policy is. Call it before the first request.
func (g *Gate) MakePrivate() { g.private.Store(true) }

// Allowed returns the allowed accounts as of the last Refresh, sorted. The caller must not change them.
func (g *Gate) Allowed() []string { return *g.allowed.Load() }

// SetAccess allows or disallows an account: on this node at once, and on the others with their next Refresh. It
// reports whether the account was allowed before. An allowed account may invite afterwards if mayInvite is true.
func (g *Gate) SetAccess(ctx context.Context, account string, action persistence.Action, mayInvite bool) (wasAllowed bool, err error) {
	if err := g.Refresh(ctx); err != nil {
		return false, err
	}
	allowed := *g.allowed.Load()
	wasAllowed = allowed.has(account)
	if action == persistence.ActionAllow && !wasAllowed && len(allowed) >= MaxAllowed {
		return false, conversation.NewError(conversation.QuotaExceeded, "there can be at most %d allowed accounts", MaxAllowed)
	}
	if err := g.store.SetAccess(ctx, account, action); err != nil {
		return false, err
	}
	if mayInvite {
		if err := g.store.AllowInviting(ctx, account); err != nil {
			return false, err
		}
	}
	return wasAllowed, g.Refresh(ctx)
}

func (g *Gate) readAllowList(ctx context.Context, version persistence.DecisionsVersion) error {
	if version == g.allowedVersion {
		return nil
	}
	allowed := map[string]bool{}
	for _, account := range g.policy.Allowed {
		allowed[account] = true
	}
	for after := ""; ; {
		page, err := g.store.ListAccess(ctx, after, pageSize)
		if err != nil {
			return fmt.Errorf("read the allowed accounts: %w", err)
		}
		for _, d := range page {
			if after = d.Account; d.Action == persistence.ActionAllow {
				allowed[d.Account] = true
			} else {
				delete(allowed, d.Account)
			}
		}
		if len(page) < pageSize {
			break
		}
	}
	g.allowedVersion = version
	if sorted := accounts(slices.Sorted(maps.Keys(allowed))); !slices.Equal(*g.allowed.Swap(&sorted), sorted) {
		g.onChange()
	}
	return nil
}
