package main

import (
	"context"
	"io"

	"catbird/router/admin"
)

type forgetCmd struct {
	Name string `arg:"" name:"node-name" help:"Name of the node, as shown by catbirdctl nodes."`
}

// Run removes a node that has died from the findings.
func (c *forgetCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(node *admin.Client) (admin.Forgotten, error) { return node.Forget(ctx, c.Name) },
		func(w io.Writer, f admin.Forgotten) error { return printLine(w, "%s is forgotten", f.Node) })
}
