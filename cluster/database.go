package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"catbird/cluster/membership"
)

var errOtherDatabase = errors.New("the node is not known to use the same database")

// SetDatabase sets the identity of this node's database, which is never 0. Call it before the node
// uses that database. It does not block.
func (c *Cluster) SetDatabase(id uint64) {
	if c.guard != nil {
		c.guard.SetDatabase(id)
	}
}

// Admitted reports whether this node may serve clients: it has no cluster, or it has joined and
// uses the cluster's database.
func (c *Cluster) Admitted() bool { return c.guard == nil || c.guard.Admitted() }

// DatabaseProblem explains that the cluster uses another database than this node, and how to fix that. It returns "" if
// there is no such problem.
func (c *Cluster) DatabaseProblem() string {
	if c.guard == nil {
		return ""
	}
	return c.guard.Problem()
}

// JoinProblem explains that this node does not start because it cannot reach the other nodes, or because their release
// is too old, and how to fix that. It returns "" if there is no such problem.
func (c *Cluster) JoinProblem() string {
	if c.guard == nil {
		return ""
	}
	return cmp.Or(c.Monitor.Problem(), c.guard.UpgradeProblem())
}

// awaitAdmission waits until this node is admitted, and its own view of the members shows that.
func (c *Cluster) awaitAdmission(ctx context.Context) error {
	changes, cancel := c.guard.Subscribe()
	defer cancel()
	c.background.Go(func() { c.guard.Run(c.backgroundCtx) })
	for !c.guard.Admitted() || c.guard.View().Self().State == membership.Joining {
		select {
		case <-changes:
		case <-ctx.Done():
			return fmt.Errorf("waiting for the cluster to admit this node: %w", context.Cause(ctx))
		}
	}
	return nil
}

// setAdmitted records whether this node is admitted, which adds it to every node's ring or removes it.
func (c *Cluster) setAdmitted(admitted bool) {
	c.changeState(func() { c.admitted = admitted })
	if !admitted && c.cfg.OnExcluded != nil {
		c.cfg.OnExcluded()
	}
}

func (c *Cluster) recheckDatabase() {
	if c.cfg.RecheckDatabase != nil {
		c.cfg.RecheckDatabase()
	}
}

// peers returns the members that use this node's database, this node included.
func (c *Cluster) peers() *membership.View {
	if c.guard == nil {
		return c.Members.View()
	}
	return c.guard.View()
}

// servesNode reports whether this node may act on a call of the named node.
func (c *Cluster) servesNode(node string) bool { return c.guard.Admitted() && c.guard.Shares(node, "") }
