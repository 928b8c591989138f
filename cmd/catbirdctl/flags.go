package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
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
	All         bool           `name:"all" help:"Change the flags of all nodes, one after another, up to the first that fails. A percentage is stored for restarted and new nodes. With --actor-system=false or 0 percent, this is a rollback: it goes to all nodes at once, and holds until --all turns actors on."`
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

// setAll changes the flags of all live nodes. If one fails, it still shows the nodes that were changed.
func (c *setFlagsCmd) setAll(ctx context.Context, t *tool) error {
	v, entry, err := t.cluster(ctx, t.timeoutOr(requestTimeout))
	if err != nil {
		return err
	}
	var members, absent []admin.Member
	var warnings []string
	for _, m := range v.Nodes() {
		switch {
		case hasDied(m):
			warnings = append(warnings, m.Name+" has died, and is left out")
		case isMember(v, m.Name):
			members = append(members, m)
		default:
			absent = append(absent, m)
		}
	}
	change := admin.FlagChange{ActorSystem: (*bool)(c.ActorSystem), RolloutPercent: c.Rollout, All: time.Now()}
	// The nodes of a step are changed at once. No slow node may hold up a rollback, and no absent one the members.
	isRollback := change.IsRollback()
	steps := append(slices.Collect(slices.Chunk(members, 1)), absent)
	if isRollback {
		steps = [][]admin.Member{slices.Concat(members, absent)}
	}
	done := []nodeFlags{}
	var failure error
	for _, step := range steps {
		changed, err := setFlagsOn(ctx, change, step, v, entry)
		if done = append(done, changed...); err != nil {
			failure = fmt.Errorf("flags changed on %d of %d nodes: %w", len(done), len(members)+len(absent), err)
			break
		}
	}
	if len(done) == 0 && failure != nil {
		return failure
	}
	if isRollback {
		warnings = append(warnings, rollbackWarnings(done)...)
	} else if c.ActorSystem == nil && slices.ContainsFunc(done, func(f nodeFlags) bool { return !f.ActorSystem }) {
		warnings = append(warnings, "actors stay off where they were off: add --actor-system to turn them on")
	}
	return errors.Join(failure, write(t, done, writeNodeFlags), t.warn(warnings))
}

// setFlagsOn sends a change to some nodes of v at the same time. It returns those that have made it, and why the others have not.
func setFlagsOn(ctx context.Context, change admin.FlagChange, nodes []admin.Member, v admin.ClusterView, entry *admin.Client) (done []nodeFlags, failure error) {
	flags, errs := make([]admin.Flags, len(nodes)), make([]error, len(nodes))
	var requests sync.WaitGroup
	for i, m := range nodes {
		requests.Go(func() {
			node, err := memberClient(m, v, entry)
			if err == nil {
				flags[i], err = node.ChangeFlags(ctx, change)
			}
			errs[i] = err
		})
	}
	requests.Wait()
	for i, m := range nodes {
		switch {
		case errs[i] == nil:
			done = append(done, nodeFlags{Node: m.Name, Flags: flags[i]})
		case isMember(v, m.Name):
			failure = errors.Join(failure, fmt.Errorf("node %s: %w", m.Name, errs[i]))
		default:
			failure = errors.Join(failure, fmt.Errorf("node %s, which is not a member: %w; see catbirdctl status, and repeat this command once it has joined", m.Name, errs[i]))
		}
	}
	return done, failure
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
