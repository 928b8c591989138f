package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"catbird/router/admin"
)

type drainCmd struct {
	Name string `arg:"" name:"node-name" predictor:"node" help:"Name of the node, as shown by catbirdctl nodes."`
}

// drainResult is the output of the drain command.
type drainResult struct {
	Node string `json:"node"`
	admin.DrainResponse
}

// Run drains a node.
func (c *drainCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(entry *admin.Client) (out drainResult, err error) {
		v, err := entry.Cluster(ctx)
		if err != nil {
			return out, err
		}
		m, err := findMember(v, c.Name)
		if err != nil {
			return out, err
		}
		node, err := memberClient(m, v, entry)
		if err != nil {
			return out, err
		}
		d, err := node.Drain(ctx)
		return drainResult{m.Name, d}, err
	}, func(w io.Writer, d drainResult) error {
		return printLine(w, "%s is leaving", d.Node)
	})
}

func findMember(v admin.ClusterView, name string) (admin.Member, error) {
	names := make([]string, len(v.Members))
	for i, m := range v.Members {
		if m.Name == name {
			return m, nil
		}
		names[i] = m.Name
	}
	return admin.Member{}, fmt.Errorf("there is no node %q; the nodes are %s", name, strings.Join(names, ", "))
}
