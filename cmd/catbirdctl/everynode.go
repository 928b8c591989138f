package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"catbird/conversation"
	"catbird/router/admin"
)

// nodeChoice selects the nodes of a command that applies to the whole cluster.
type nodeChoice struct {
	Only string `name:"only" placeholder:"NODE-NAME" predictor:"node" help:"Use only this node, as shown by catbirdctl nodes, instead of all."`
}

// nodeResult is the response of one node, or why there is none.
type nodeResult[T any] struct {
	Node  string `json:"node"`
	Value T      `json:"result,omitzero"`
	// Problem is a sentence that begins with the node's name.
	Problem string `json:"problem,omitempty"`

	err error // nil if the node has responded, is too old or has died
}

// onNodes calls the chosen nodes at the same time, and returns their results in the order of their names. timeout
// bounds each request. onNodes fails only if it cannot list the nodes.
func onNodes[T any](ctx context.Context, t *tool, choice nodeChoice, timeout time.Duration,
	call func(admin.Member, *admin.Client) (T, error),
) ([]nodeResult[T], error) {
	v, entry, err := t.cluster(ctx, timeout)
	if err != nil {
		return nil, err
	}
	return callNodes(v, entry, choice, call)
}

// callNodes is like onNodes, but takes the nodes from v. entry is the client of the node that returned v.
func callNodes[T any](v admin.ClusterView, entry *admin.Client, choice nodeChoice, call func(admin.Member, *admin.Client) (T, error)) ([]nodeResult[T], error) {
	members := v.Nodes()
	if choice.Only != "" {
		m, err := findNode(v, choice.Only)
		if err != nil {
			return nil, err
		}
		members = []admin.Member{m}
	}
	results := make([]nodeResult[T], len(members))
	var calls sync.WaitGroup
	for i, m := range members {
		calls.Go(func() {
			r := &results[i]
			r.Node = m.Name
			if hasDied(m) {
				r.Problem = m.Name + " has died, and is left out."
				return
			}
			node, err := memberClient(m, v, entry)
			if err == nil {
				var value T
				if value, err = call(m, node); err == nil {
					r.Value = value
				}
			}
			if isTooOld(err) {
				r.Problem = tooOld(m)
			} else if err != nil {
				r.err = fmt.Errorf("%s: %w", m.Name, err)
				r.Problem = r.err.Error()
			}
		})
	}
	calls.Wait()
	return results, nil
}

// isTooOld reports whether a node lacks the route that it was asked for.
func isTooOld(err error) bool {
	e, ok := errors.AsType[*admin.Error](err)
	return ok && e.Code == string(conversation.MethodNotFound)
}

func tooOld(m admin.Member) string {
	return fmt.Sprintf("%s runs version %s, which is too old for this.", m.Name, m.Version)
}

// failures joins the errors of the nodes. A node that is too old or has died does not count as a failure.
func failures[T any](results []nodeResult[T]) (err error) {
	for _, r := range results {
		err = errors.Join(err, r.err)
	}
	return err
}

// writeResults prints the results as JSON, or a table of those that have a value. It returns their failures.
func writeResults[T any](t *tool, results []nodeResult[T], rows func(table, []nodeResult[T])) error {
	if t.json {
		return errors.Join(writeJSON(t.out, results), failures(results))
	}
	var err error
	var answered []nodeResult[T]
	for _, r := range results {
		if r.Problem == "" {
			answered = append(answered, r)
		}
	}
	if len(answered) > 0 {
		out := newTable(t.out)
		rows(out, answered)
		err = out.Flush()
	}
	for _, r := range results {
		if r.Problem != "" && r.err == nil {
			err = errors.Join(err, printLine(t.out, "%s", r.Problem))
		}
	}
	return errors.Join(err, failures(results))
}

// checkDuration returns an error unless the value of a flag is between low and high.
func checkDuration(flag string, d, low, high time.Duration) error {
	if d < low || d > high {
		return fmt.Errorf("%s: %v is not between %v and %v", flag, d, low, high)
	}
	return nil
}
