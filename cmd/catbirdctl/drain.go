package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"catbird/router/admin"
)

type drainCmd struct {
	Name  string `arg:"" name:"node-name" predictor:"node" help:"Name of the node, as shown by catbirdctl nodes."`
	Force bool   `xor:"action" help:"Drain the node even if no other node is ready."`
	Undo  bool   `xor:"action" help:"Make a drained node ready again."`
}

// drainResult is the output of the drain command.
type drainResult struct {
	Node string `json:"node"`
	admin.DrainResponse
}

// Run drains a node, or undoes that.
func (c *drainCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(entry *admin.Client) (out drainResult, err error) {
		v, err := entry.Cluster(ctx)
		if err != nil {
			return out, err
		}
		m, err := findNode(v, c.Name)
		if err != nil {
			return out, err
		}
		node, err := memberClient(m, v, entry)
		if err != nil {
			return out, err
		}
		d, err := c.send(ctx, node)
		return drainResult{m.Name, d}, err
	}, func(w io.Writer, d drainResult) error {
		if !d.Draining {
			return printLine(w, "%s is no longer drained", d.Node)
		}
		return printLine(w, "%s is leaving", d.Node)
	})
}

func (c *drainCmd) send(ctx context.Context, node *admin.Client) (admin.DrainResponse, error) {
	switch {
	case c.Force:
		return node.ForceDrain(ctx)
	case !c.Undo:
		return node.Drain(ctx)
	}
	d, err := node.Undrain(ctx)
	var refused *admin.Error
	if errors.As(err, &refused) && refused.Status == http.StatusNotFound {
		err = fmt.Errorf("the release of %s cannot undo a drain: restart the node", c.Name)
	}
	return d, err
}
