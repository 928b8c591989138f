package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"catbird/persistence"
	"catbird/router/admin"
)

const unknownAccount = "the account %s is unknown to this service, so check the spelling; the ban applies if it ever signs in"

type banCmd struct {
	Account string `arg:"" help:"The account's DID, handle or profile URL."`
	Reason  string `name:"reason" help:"A note for operators. The account does not see it."`
}

// Run bans an account.
func (c *banCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(node *admin.Client) (admin.BanChange, error) {
		change, err := node.Ban(ctx, c.Account, c.Reason)
		if err != nil {
			return change, err
		}
		// This is only a warning, because an account can be banned before its first request.
		if known, failure := hasRecords(ctx, node, change.DID); failure == nil && !known {
			change.Warnings = append(change.Warnings, fmt.Sprintf(unknownAccount, change.DID))
		}
		return change, t.warn(change.Warnings)
	}, writeBanChange)
}

type unbanCmd struct {
	Account string `arg:"" help:"The account's DID, handle or profile URL."`
}

// Run ends a ban.
func (c *unbanCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(node *admin.Client) (admin.BanChange, error) {
		change, err := node.Unban(ctx, c.Account)
		return change, cmp.Or(err, t.warn(change.Warnings))
	}, writeBanChange)
}

func (t *tool) warn(warnings []string) (err error) {
	for _, w := range warnings {
		err = errors.Join(err, printLine(t.err, "Warning: %s.", w))
	}
	return err
}

func writeBanChange(w io.Writer, c admin.BanChange) error {
	switch {
	case c.Banned:
		return printLine(w, "%s is banned", c.DID)
	case c.WasBanned:
		return printLine(w, "%s is no longer banned", c.DID)
	default:
		return printLine(w, "%s was not banned", c.DID)
	}
}

type bansCmd struct{}

// Run lists all bans.
func (bansCmd) Run(ctx context.Context, t *tool) error {
	return queryWithHandles(ctx, t, func(node *admin.Client) (admin.BansPage, error) {
		all := admin.BansPage{Bans: []persistence.Ban{}}
		for {
			page, err := node.Bans(ctx, all.Cursor)
			all.Bans, all.Cursor = append(all.Bans, page.Bans...), page.Cursor
			if err != nil || all.Cursor == "" {
				return all, err
			}
		}
	}, writeBans)
}

func writeBans(w io.Writer, p admin.BansPage, lookUp handleLookup) error {
	if len(p.Bans) == 0 {
		return printLine(w, "No account is banned.")
	}
	var dids []string
	for _, b := range p.Bans {
		dids = append(dids, b.Account)
	}
	t, names := newTable(w), lookUp(dids...)
	t.row("ACCOUNT", "HANDLE", "SINCE", "REASON")
	for _, b := range p.Bans {
		t.row(b.Account, names.of(b.Account), formatTime(b.CreatedAt), b.Reason)
	}
	return t.Flush()
}
