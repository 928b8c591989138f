package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"catbird/router/admin"
)

type ownerCmd struct {
	Convo string `arg:"" help:"The conversation's id."`
}

// Run shows the owner of a conversation.
func (c *ownerCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(n *admin.Client) (admin.Ownership, error) { return n.Owner(ctx, c.Convo) }, writeOwner)
}

// writeOwner writes which node should own a conversation, which one does, and a summary.
func writeOwner(w io.Writer, o admin.Ownership) error {
	t := newTable(w)
	t.row("conversation", o.Convo)
	t.row("partition", o.Partition)
	t.row("ring", cmp.Or(o.ShouldOwn, none))
	if o.LeaseUnknown {
		t.row("lease", "unknown: Redis did not respond")
	} else {
		t.row("lease", formatOwner(o.Lease))
	}
	t.row("claim", formatOwner(o.Claim))
	if err := t.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\n%s\n", clean(summarizeOwner(o)))
	return err
}
