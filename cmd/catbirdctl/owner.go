package main

import (
	"context"

	"catbird/router/admin"
)

type ownerCmd struct {
	Convo string `arg:"" help:"The conversation's id."`
}

// Run shows the owner of a conversation.
func (c *ownerCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(n *admin.Client) (admin.Ownership, error) { return n.Owner(ctx, c.Convo) }, writeOwner)
}
