package main

import (
	"context"

	"catbird/persistence"
	"catbird/router/admin"
	"catbird/server/config"
)

const maxActorsPage = 1000

type actorsCmd struct {
	Limit  int    `name:"limit" default:"100" help:"Maximum number of actors to list, up to 1000. 0 lists all."`
	Cursor string `name:"cursor" help:"Start after this cursor, which the previous page has printed."`
}

// Run lists actors.
func (c *actorsCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(node *admin.Client) (admin.ActorsPage, error) {
		if c.Limit > 0 {
			return node.Actors(ctx, c.Limit, c.Cursor)
		}
		return allActors(ctx, node, c.Cursor)
	}, writeActors)
}

func allActors(ctx context.Context, node *admin.Client, cursor string) (all admin.ActorsPage, err error) {
	all.Actors = []admin.Actor{}
	for {
		page, err := node.Actors(ctx, maxActorsPage, cursor)
		if err != nil {
			return all, err
		}
		all.Actors = append(all.Actors, page.Actors...)
		if cursor = page.Cursor; cursor == "" {
			return all, nil
		}
	}
}

type convoCmd struct {
	ID       string        `arg:"" help:"The conversation's id."`
	Database config.Secret `name:"database" help:"Read this database directly instead of asking a node: postgresql://… or the folder of an embedded database."`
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
