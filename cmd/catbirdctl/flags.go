package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"catbird/router/admin"
	"catbird/server/config"
)

type flagsCmd struct {
	Get getFlagsCmd `cmd:"" help:"Show the flags."`
	Set setFlagsCmd `cmd:"" help:"Change the given flags. The others stay as they are."`
}

type getFlagsCmd struct{}

// Run shows the flags.
func (getFlagsCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(c *admin.Client) (admin.Flags, error) { return c.Flags(ctx) }, writeFlags)
}

type setFlagsCmd struct {
	ActorSystem *config.Switch `name:"actor-system" help:"Whether actors serve conversations: true or false."`
	Rollout     *int           `name:"rollout-percent" help:"Percentage of conversations that actors serve, 0 to 100."`
	All         bool           `name:"all" help:"Change the flags of all nodes, one after another, up to the first that fails. With --actor-system=false, this is a rollback: it goes to all nodes at once, and holds for restarted and new nodes until --all turns actors on."`
}

// Run changes the flags and shows the result.
func (c *setFlagsCmd) Run(ctx context.Context, t *tool) error {
	if c.ActorSystem == nil && c.Rollout == nil {
		return errors.New("nothing to set: use --actor-system or --rollout-percent")
	}
	if c.All {
		return c.setAll(ctx, t)
	}
	return query(ctx, t, func(node *admin.Client) (admin.Flags, error) {
		return node.SetFlags(ctx, (*bool)(c.ActorSystem), c.Rollout)
	}, writeFlags)
}

// setAll changes the flags of all nodes. If one fails, it still shows the nodes that were
// changed.
func (c *setFlagsCmd) setAll(ctx context.Context, t *tool) error {
	entry, err := t.connect(ctx, t.timeoutOr(requestTimeout))
	if err != nil {
		return err
	}
	v, err := entry.Cluster(ctx)
	if err != nil {
		return err
	}
	change := admin.FlagChange{ActorSystem: (*bool)(c.ActorSystem), RolloutPercent: c.Rollout, All: time.Now()}
	if c.ActorSystem != nil && !*c.ActorSystem {
		return rollBack(ctx, t, change, v, entry)
	}
	done := []nodeFlags{}
	var failure error
	for i, m := range v.Members {
		f, err := setFlagsOn(ctx, change, m, v, entry)
		if err != nil {
			failure = fmt.Errorf("flags changed on %d of %d nodes: node %s: %w", i, len(v.Members), m.Name, err)
			break
		}
		done = append(done, nodeFlags{Node: m.Name, Flags: f})
	}
	if len(done) > 0 || failure == nil {
		failure = errors.Join(failure, write(t, done, writeNodeFlags))
	}
	return failure
}

func setFlagsOn(ctx context.Context, change admin.FlagChange, m admin.Member, v admin.ClusterView, entry *admin.Client) (admin.Flags, error) {
	node, err := memberClient(m, v, entry)
	if err != nil {
		return admin.Flags{}, err
	}
	return node.ChangeFlags(ctx, change)
}

// nodeFlags holds the flags of one node.
type nodeFlags struct {
	Node string `json:"node"`
	admin.Flags
}

// writeNodeFlags writes the flags of several nodes.
func writeNodeFlags(w io.Writer, all []nodeFlags) error {
	t := newTable(w)
	t.row("NODE", "ACTOR SYSTEM", "ROLLOUT")
	for _, f := range all {
		t.row(f.Node, onOff(f.ActorSystem), fmt.Sprintf("%d%%", f.RolloutPercent))
	}
	return t.Flush()
}
