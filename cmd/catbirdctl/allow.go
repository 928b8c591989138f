package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"catbird/router/admin"
)

type allowCmd struct {
	Accounts []string `arg:"" name:"account" sep:"none" help:"The handle, DID or profile URL of each account."`
}

// Run allows accounts.
func (c *allowCmd) Run(ctx context.Context, t *tool) error {
	return changeAccess(ctx, t, c.Accounts, (*admin.Client).Allow)
}

type disallowCmd allowCmd

// Run disallows accounts.
func (c *disallowCmd) Run(ctx context.Context, t *tool) error {
	return changeAccess(ctx, t, c.Accounts, (*admin.Client).Disallow)
}

// changeAccess continues after an account that fails, so that one mistyped handle does not hold up the others.
func changeAccess(ctx context.Context, t *tool, accounts []string, change func(*admin.Client, context.Context, string) (admin.AccessChange, error)) error {
	var failures error
	var warnings []string
	err := query(ctx, t, func(node *admin.Client) ([]admin.AccessChange, error) {
		changes := []admin.AccessChange{}
		for _, account := range accounts {
			c, err := change(node, ctx, account)
			if failures = errors.Join(failures, err); err == nil {
				changes = append(changes, c)
			}
			for _, w := range c.Warnings {
				if !slices.Contains(warnings, w) {
					warnings = append(warnings, w)
				}
			}
		}
		return changes, nil
	}, writeAccessChanges)
	return errors.Join(err, t.warn(warnings), failures)
}

func writeAccessChanges(w io.Writer, changes []admin.AccessChange) (err error) {
	for _, c := range changes {
		name, state := c.DID, "was not allowed"
		if handle := handleOf(c.Account); handle != "" {
			name = "@" + handle + " (" + c.DID + ")"
		}
		if c.Allowed {
			state = "is allowed"
		} else if c.WasAllowed {
			state = "is no longer allowed"
		}
		err = errors.Join(err, printLine(w, "%s %s", name, state))
	}
	return err
}

func handleOf(a admin.Account) string {
	if a.UnverifiedHandle != "" {
		return a.UnverifiedHandle + " [unverified]"
	}
	return a.Handle
}

type allowedCmd struct{}

// Run lists all allowed accounts.
func (allowedCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(node *admin.Client) (admin.AllowedPage, error) {
		all, err := node.Allowed(ctx, "")
		for err == nil && all.Cursor != "" {
			var page admin.AllowedPage
			page, err = node.Allowed(ctx, all.Cursor)
			all.Accounts, all.Cursor = append(all.Accounts, page.Accounts...), page.Cursor
		}
		return all, cmp.Or(err, t.warn(all.Warnings))
	}, writeAllowed)
}

func writeAllowed(w io.Writer, p admin.AllowedPage) error {
	state := "The service is private: only these accounts can use it."
	switch {
	case !p.Private:
		state = "The service is public: every account can use it. The list applies only with PRIVATE_SERVICE=true."
	case len(p.Accounts) == 0:
		state = "The service is private, and no account is allowed. Run: catbirdctl allow HANDLE"
	}
	if err := printLine(w, "%s", state); err != nil || len(p.Accounts) == 0 {
		return err
	}
	t := newTable(w)
	t.row("ACCOUNT", "HANDLE")
	for _, a := range p.Accounts {
		t.row(a.DID, cmp.Or(handleOf(a), "-"))
	}
	return t.Flush()
}
