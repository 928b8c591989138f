package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"github.com/posener/complete"

	"catbird/router/admin"
)

// cluster returns the cluster as the first node that responds sees it, and a client of that node.
func (t *tool) cluster(ctx context.Context, timeout time.Duration) (v admin.ClusterView, entry *admin.Client, err error) {
	if entry, err = t.connect(ctx, timeout); err == nil {
		v, err = entry.Cluster(ctx)
	}
	return v, entry, err
}

// findNode returns a node that catbirdctl nodes lists, unless it has died.
func findNode(v admin.ClusterView, name string) (admin.Member, error) {
	var names []string
	for _, m := range v.Nodes() {
		switch {
		case m.Name != name:
			names = append(names, m.Name)
		case hasDied(m):
			return m, fmt.Errorf("node %s has died: see catbirdctl status", name)
		default:
			return m, nil
		}
	}
	return admin.Member{}, fmt.Errorf("there is no node %q; the nodes are %s", name, strings.Join(names, ", "))
}

func hasDied(m admin.Member) bool { return m.State == "gone" }

func isMember(v admin.ClusterView, name string) bool {
	return slices.ContainsFunc(v.Members, func(m admin.Member) bool { return m.Name == name })
}

// memberClient returns a client that connects only to node m. entry is the client that fetched v.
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
		v, _, err := t.cluster(ctx, completionTimeout)
		if err != nil {
			return nil
		}
		for _, m := range v.Nodes() {
			names = append(names, m.Name)
		}
		return names
	})
}
