package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"github.com/posener/complete"

	"catbird/router/admin"
)

// memberClient returns a client that connects only to member m. entry is the client that fetched v.
func memberClient(m admin.Member, v admin.ClusterView, entry *admin.Client) (*admin.Client, error) {
	if m.Name == v.Node { // its advertised address may be unreachable, for example behind a tunnel
		m.Address = strings.TrimPrefix(entry.BaseURL(), "https://")
	}
	c, err := entry.ForNode(m.Name, m.Address)
	if err != nil {
		return nil, fmt.Errorf("node %s has no usable address: %w", m.Name, err)
	}
	return c, nil
}

// completionTimeout bounds the request for the names of the nodes.
const completionTimeout = time.Second

// completeNode completes the name of a node of the cluster. It ignores errors.
func completeNode(ctx context.Context, parser *kong.Kong, c *cli, t *tool) complete.Predictor {
	return complete.PredictFunc(func(complete.Args) (names []string) {
		command, err := parser.Parse([]string{"nodes"}) // reads CATBIRD_NODE and CLUSTER_SECRET
		if err != nil {
			return nil
		}
		t.target = findTarget(c, command)
		ctx, cancel := context.WithTimeout(ctx, completionTimeout)
		defer cancel()
		node, err := t.connect(ctx, completionTimeout)
		if err != nil {
			return nil
		}
		v, err := node.Cluster(ctx)
		if err != nil {
			return nil
		}
		for _, m := range v.Members {
			names = append(names, m.Name)
		}
		return names
	})
}
