package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"catbird/router/admin"
	"catbird/server/status"
)

type drainCmd struct {
	Name  string `arg:"" name:"node-name" predictor:"node" help:"Name of the node, as shown by catbirdctl nodes."`
	Wait  bool   `xor:"wait" help:"Wait until the node can be stopped: it has no actors and no subscriptions, and DRAIN_DELAY has passed. After --timeout, the exit code is 1."`
	Force bool   `xor:"action" help:"Drain the node even if the others cannot take over its clients."`
	Undo  bool   `xor:"action,wait" help:"Make a drained node ready again."`
}

// drainResult is the output of the drain command.
type drainResult struct {
	Node string `json:"node"`
	admin.DrainResponse
}

// Run drains a node, or undoes that.
func (c *drainCmd) Run(ctx context.Context, t *tool) error {
	v, entry, err := t.cluster(ctx, t.timeoutOr(requestTimeout))
	if err != nil {
		return err
	}
	m, err := findNode(v, c.Name)
	if err != nil {
		return err
	}
	node, err := memberClient(m, v, entry)
	if err != nil {
		return err
	}
	send, state := node.Drain, "is leaving"
	if c.Force {
		send = node.ForceDrain
	} else if c.Undo {
		send, state = node.Undrain, "is no longer drained"
	}
	d, err := send(ctx)
	if isTooOld(err) {
		return fmt.Errorf("the release of %s cannot undo a drain: restart the node", c.Name)
	}
	var left string
	if err == nil && c.Wait {
		left, err = poll(ctx, t.timeoutOr(checkTimeout), pollPause, func() (string, error) { return leftToDrain(ctx, node) })
		state = cmp.Or(left, "is drained, and can be stopped")
	}
	if err != nil {
		return err
	}
	return writeCheck(t, drainResult{m.Name, d}, func(w io.Writer, _ drainResult) error { return printLine(w, "%s %s", m.Name, state) }, left == "")
}

// leftToDrain returns why a node cannot be stopped yet, or "".
func leftToDrain(ctx context.Context, node *admin.Client) (string, error) {
	switch s, err := node.Node(ctx); {
	case err != nil:
		return "", err
	case s.State != "leaving":
		return "", fmt.Errorf("%s is %s: it has restarted, or its drain was undone", s.Name, s.State)
	case s.Subscriptions > 0, s.ActiveActors > 0 && s.Checks.Redis != "not configured": // a single node keeps its actors until it stops
		return fmt.Sprintf("still has %s and %s", status.Count(s.ActiveActors, "actor"), status.Count(s.Subscriptions, "subscription")), nil
	case s.InDrainDelay:
		return "still waits for DRAIN_DELAY, so that load balancers notice the drain", nil
	}
	return "", nil
}
