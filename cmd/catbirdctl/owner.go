package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"catbird/persistence"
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
	t.row()
	t.row(summarizeOwner(o))
	return t.Flush()
}

// none is printed if there is no owner.
const none = "none"

func formatOwner(o *persistence.Owner) string {
	if o == nil {
		return none
	}
	return fmt.Sprintf("%s, fence %d, session %s", o.Node, o.Fence, o.Session)
}

// summarizeOwner describes the ownership in one or two sentences.
func summarizeOwner(o admin.Ownership) string {
	switch {
	case o.Claim == nil && o.ShouldOwn == "":
		return "No node owns the conversation, and the ring is empty."
	case o.Claim == nil:
		return fmt.Sprintf("No node owns the conversation. The next request loads it on %s.", o.ShouldOwn)
	case o.Lease != nil && o.Lease.Session != o.Claim.Session:
		return fmt.Sprintf("%s owns the conversation. The lease is outdated, so requests may need an extra hop.", o.Claim.Node)
	case o.Claim.Node == o.ShouldOwn:
		return fmt.Sprintf("%s owns the conversation, as the ring assigns it.", o.Claim.Node)
	case o.ShouldOwn == "":
		return fmt.Sprintf("%s owns the conversation. The ring is empty.", o.Claim.Node)
	default:
		return fmt.Sprintf("%s owns the conversation, but the ring assigns it to %s. Either it is being handed over, or actors are off on %s.",
			o.Claim.Node, o.ShouldOwn, o.ShouldOwn)
	}
}
