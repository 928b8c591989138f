package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"catbird/router/admin"
)

type nodesCmd struct{}

// Run lists the nodes.
func (nodesCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(c *admin.Client) (admin.ClusterView, error) { return c.Cluster(ctx) }, writeNodes)
}

// writeNodes writes the members of a cluster, one per line, and marks the one that sent the response.
// Their problems follow.
func writeNodes(w io.Writer, v admin.ClusterView) error {
	t := newTable(w)
	t.row("NODE", "STATE", "HEALTH", "FLAG", "ACTORS", "PARTITIONS", "RING", "VERSION", "ADDRESS")
	for _, m := range v.Members {
		name := m.Name
		if m.Name == v.Node {
			name += " *"
		}
		t.row(name, m.State, health(m), formatRollout(m), formatActiveActors(m), m.Partitions, ringAgreement(v, m), m.Version, m.Address)
	}
	err := t.Flush()
	for _, m := range v.Members {
		if m.Checks != nil {
			for problem := range strings.Lines(m.Checks.Problems) {
				err = errors.Join(err, printLine(w, "%s: %s", m.Name, strings.TrimSpace(problem)))
			}
		}
	}
	return err
}

// Results of health.
const (
	healthy    = "healthy"
	noResponse = "no response"
)

// health summarizes the checks of a node.
func health(m admin.Member) string {
	switch c := m.Checks; {
	case c == nil:
		return noResponse
	case c.Database == "rejecting":
		return "database rejects"
	case c.Database != healthy:
		return "no database"
	case c.Redis == "unreachable":
		return "no redis"
	case c.Redis == "rejecting":
		return "redis rejects"
	case c.Files == "foreign", c.Files == "unusable":
		return "files " + c.Files
	case c.Problems != "":
		return "degraded"
	default:
		return healthy
	}
}

func formatRollout(m admin.Member) string {
	if !m.ActorsEnabled {
		return "off"
	}
	return fmt.Sprintf("on %d%%", m.RolloutPercent)
}

func formatActiveActors(m admin.Member) string {
	if m.ActiveActors == nil {
		return "-"
	}
	return fmt.Sprint(*m.ActiveActors)
}

// ringAgreement compares a member's ring with the ring of the responding node.
func ringAgreement(v admin.ClusterView, m admin.Member) string {
	switch {
	case m.RingVersion == nil:
		return "-"
	case *m.RingVersion == v.Ring.Version:
		return "same"
	default:
		return "other"
	}
}
