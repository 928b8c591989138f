package main

import (
	"context"
	"errors"
	"io"
	"time"

	"catbird/router/admin"
)

type decisionsCmd struct {
	Repeat  int `name:"repeat" xor:"resolution" placeholder:"COUNT" help:"Carry them out, which cannot be undone. COUNT must be their number."`
	Discard int `name:"discard" xor:"resolution" placeholder:"COUNT" help:"Remove them from the record, and let their accounts in. COUNT must be their number."`
}

// Run lists, repeats or discards the bans and erasures of other databases.
func (c *decisionsCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(node *admin.Client) (admin.DecisionList, error) {
		if c.Repeat == 0 && c.Discard == 0 {
			return node.Decisions(ctx)
		}
		return node.ResolveDecisions(ctx, admin.Resolution{Repeat: c.Repeat, Discard: c.Discard})
	}, writeDecisions)
}

func writeDecisions(w io.Writer, l admin.DecisionList) error {
	n := len(l.Decisions)
	if n == 0 {
		return printLine(w, "No ban or erasure waits for a confirmation.")
	}
	err := printLine(w, "Another database has recorded %d bans and erasures that this one lacks. Their accounts are locked out until you decide.", n)
	t := newTable(w)
	t.row("TIME", "ACTION", "ACCOUNT")
	for _, d := range l.Decisions {
		t.row(d.At.Format(time.RFC3339), d.Action, d.Account)
	}
	return errors.Join(err, t.Flush(),
		printLine(w, "If that database served your users, run: catbirdctl decisions --repeat %d", n),
		printLine(w, "If it was a copy for tests, run: catbirdctl decisions --discard %d", n))
}
