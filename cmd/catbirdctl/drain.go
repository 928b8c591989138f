package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"catbird/router/admin"
)

type drainCmd struct {
	Name string `arg:"" name:"node-name" predictor:"node" help:"Name of the node, as listed by: catbirdctl nodes."`
}

// drained is the result of drain.
type drained struct {
	Node string `json:"node"`
	admin.Drained
}

// Run drains a node.
func (c *drainCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(known *admin.Client) (out drained, err error) {
		v, err := known.Cluster(ctx)
		if err != nil {
			return out, err
		}
		m, err := findMember(v, c.Name)
		if err != nil {
			return out, err
		}
		node, err := clientOf(m, v, known)
		if err != nil {
			return out, err
		}
		d, err := node.Drain(ctx)
		return drained{m.Name, d}, err
	}, func(w io.Writer, d drained) error {
		_, err := fmt.Fprintf(w, "%s is leaving\n", d.Node)
		return err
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
