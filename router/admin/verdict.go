package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Verdict is what is wrong with a cluster.
type Verdict struct {
	Findings []Finding `json:"findings,omitzero"`
	// Absent has the nodes of the same database that are not members, and those that have died.
	Absent []Member `json:"absent,omitempty"`
	// Variants has the hidden settings that must be the same on all nodes but differ, by setting and node. Nodes with
	// the same value have the same number, which says nothing else about the value.
	Variants map[string]map[string]int `json:"variants,omitempty"`
}

// Finding is a problem of one node, or a note about the cluster.
type Finding struct {
	Kind    string `json:"kind"`
	Node    string `json:"node,omitempty"`
	Problem bool   `json:"problem"`
	// Text names the node and the cause. Advice tells the operator what to do next.
	Text   string `json:"text"`
	Advice string `json:"advice"`
}

// ProblemOf returns the kind of a node's first problem, or "".
func (v Verdict) ProblemOf(node string) string {
	for _, f := range v.Findings {
		if f.Problem && f.Node == node {
			return f.Kind
		}
	}
	return ""
}

// Nodes returns the members and the absent nodes, sorted by name.
func (v ClusterView) Nodes() []Member {
	all := slices.Concat(v.Members, v.Absent)
	slices.SortStableFunc(all, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	// A node that is restarting can be in both lists, because it can be a member before it has a new session.
	return slices.CompactFunc(all, func(a, b Member) bool { return a.Name == b.Name })
}

// Verdicts finds what is wrong with the cluster. Its methods may be called from any goroutine.
type Verdicts interface {
	// Check returns the current verdict. It returns no later than when ctx is done.
	Check(ctx context.Context) Verdict
	// Forget removes the finding that a node has died.
	Forget(ctx context.Context, node string) error
}

// Forgotten is the response to DELETE /cluster/nodes/{name}.
type Forgotten struct {
	Node string `json:"node"`
}

func (a *API) deleteNode(ctx context.Context, r *http.Request) (Forgotten, error) {
	name := r.PathValue("name")
	if err := a.cfg.Verdicts.Forget(ctx, name); err != nil {
		return Forgotten{}, fmt.Errorf("forgetting a node: %w", err)
	}
	a.log.Info("dead node forgotten", "node", name)
	return Forgotten{name}, nil
}

// Forget removes the finding that a node has died.
func (c *Client) Forget(ctx context.Context, node string) (f Forgotten, err error) {
	return f, c.do(ctx, http.MethodDelete, "/cluster/nodes/"+url.PathEscape(node), nil, &f)
}
