package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"catbird/router/admin"
)

type nodesCmd struct {
	Expect int `placeholder:"N" env:"CATBIRD_EXPECT_NODES" help:"Wait until at least this many nodes are ready, and all respond. After --timeout, the exit code is 1."`
}

// Run lists the nodes.
func (c nodesCmd) Run(ctx context.Context, t *tool) error {
	timeout := t.timeoutOr(requestTimeout)
	node, err := t.connect(ctx, timeout)
	if err != nil {
		return err
	}
	var v admin.ClusterView
	problem, err := poll(ctx, timeout, time.Second, func() (_ string, err error) {
		v, err = node.Cluster(ctx)
		return c.unmet(v), err
	})
	if err != nil {
		return err
	}
	err = write(t, v, writeNodes)
	if problem != "" {
		return errors.Join(err, printLine(t.err, "%s", problem), errCheckFailed)
	}
	unhealthy := slices.ContainsFunc(v.Nodes(), func(m admin.Member) bool { return health(m) != healthy })
	if !t.json && (unhealthy || len(v.Findings) > 0) {
		err = errors.Join(err, printLine(t.err, "For all checks, and an exit code that shows problems, run: catbirdctl status"))
	}
	return err
}

// unmet returns why the cluster is not as expected, or "".
func (c nodesCmd) unmet(v admin.ClusterView) string {
	ready := 0
	for _, m := range v.Members {
		if m.Checks == nil && c.Expect > 0 {
			return m.Name + " does not respond to " + v.Node + ". Do both have the same CLUSTER_SECRET?"
		}
		if m.State == "ready" {
			ready++
		}
	}
	if ready < c.Expect {
		return fmt.Sprintf("%d of %d nodes are ready.", ready, c.Expect)
	}
	return ""
}

// writeNodes writes the nodes of a cluster, one per line, and marks the one that sent the response.
// Their problems and the cluster's findings follow.
func writeNodes(w io.Writer, v admin.ClusterView) error {
	t := newTable(w)
	t.row("NODE", "STATE", "HEALTH", "FLAG", "ACTORS", "SUBSCRIPTIONS", "PARTITIONS", "RING", "VERSION", "ADDRESS")
	for _, m := range v.Nodes() {
		name := m.Name
		if m.Name == v.Node {
			name += " *"
		}
		t.row(name, cmp.Or(m.State, "-"), healthIn(v, m), formatRollout(m), formatOptional(m.ActiveActors), formatSubscriptions(m), m.Partitions,
			ringAgreement(v, m), cmp.Or(m.Version, "-"), m.Address)
	}
	err := errors.Join(t.Flush(), writeRollbacks(w, v))
	for _, m := range v.Members {
		if m.Checks != nil {
			for problem := range strings.Lines(m.Checks.Problems) {
				err = errors.Join(err, printLine(w, "%s: %s", m.Name, strings.TrimSpace(problem)))
			}
		}
	}
	for _, f := range v.Findings {
		err = errors.Join(err, printLine(w, "%s %s", f.Text, f.Advice))
	}
	return err
}

// healthIn returns the kind of a node's problem in the cluster's verdict, unless its own checks show one.
func healthIn(v admin.ClusterView, m admin.Member) string {
	own := health(m)
	if own != healthy && own != noResponse && own != degraded {
		return own
	}
	if own == noResponse && !isMember(v, m.Name) {
		own = "not a member"
	}
	return cmp.Or(v.ProblemOf(m.Name), own)
}

// Results of health.
const (
	healthy    = "healthy"
	degraded   = "degraded"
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
		return degraded
	default:
		return healthy
	}
}

func formatRollout(m admin.Member) string {
	if m.Version == "" { // a node without a report that is not a member
		return "-"
	}
	if !m.ActorsEnabled {
		return "off"
	}
	return fmt.Sprintf("on %d%%", m.RolloutPercent)
}

func formatSubscriptions(m admin.Member) string {
	if m.MaxSubscriptions == 0 {
		return "-"
	}
	return fmt.Sprintf("%d/%d", m.Subscriptions, m.MaxSubscriptions)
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
