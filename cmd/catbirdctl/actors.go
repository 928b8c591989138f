package main

import (
	"context"

	"catbird/router/admin"
)

const maxActorsPage = 1000

type actorsCmd struct {
	Limit  int    `name:"limit" default:"100" help:"Maximum number of actors to list, up to 1000. 0 lists all."`
	Cursor string `name:"cursor" help:"Start after this cursor, as printed with the previous page."`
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
