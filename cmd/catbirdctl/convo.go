package main

import (
	"context"

	"catbird/persistence"
	"catbird/router/admin"
	"catbird/server/config"
)

type convoCmd struct {
	ID       string        `arg:"" help:"The conversation's id."`
	Database config.Secret `name:"database" help:"Read this database directly instead of asking a node: postgresql://…, host=… dbname=… or the directory of an embedded database."`
}

// Run shows one conversation.
func (c *convoCmd) Run(ctx context.Context, t *tool) error {
	if c.Database == "" {
		return query(ctx, t, func(node *admin.Client) (persistence.Overview, error) { return node.Conversation(ctx, c.ID) }, writeOverview)
	}
	return withDatabase(ctx, t.timeoutOr(requestTimeout), c.Database, func(ctx context.Context, db database) error {
		o, err := db.Overview(ctx, c.ID)
		if err != nil {
			return err
		}
		return write(t, o, writeOverview)
	})
}
