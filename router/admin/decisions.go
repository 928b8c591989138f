package admin

import (
	"context"
	"net/http"

	"catbird/persistence"
)

// Decisions has the bans and erasures that another database has recorded, and that the node's database lacks.
type Decisions interface {
	// Unconfirmed returns them, oldest first.
	Unconfirmed(ctx context.Context) ([]persistence.Decision, error)
	// Resolve repeats or discards them, if count is their number.
	Resolve(ctx context.Context, count int, repeat bool) error
}

// DecisionList has the bans and erasures that wait for the operator. Their accounts are locked out.
type DecisionList struct {
	Decisions []persistence.Decision `json:"decisions"`
}

// Resolution says what to do with a [DecisionList]. One of its fields is the length of the list, and the other is 0.
type Resolution struct {
	Repeat  int `json:"repeat"`
	Discard int `json:"discard"`
}

func (a *API) getDecisions(r *http.Request) (int, any, error) {
	list, err := a.cfg.Decisions.Unconfirmed(r.Context())
	return http.StatusOK, DecisionList{append([]persistence.Decision{}, list...)}, err
}

func (a *API) resolveDecisions(r *http.Request) (int, any, error) {
	var in Resolution
	if err := readOptions(r, &in, "{repeat: int} or {discard: int}"); err != nil {
		return 0, nil, err
	}
	count := max(in.Repeat, in.Discard)
	if count <= 0 || min(in.Repeat, in.Discard) != 0 {
		return 0, nil, invalid("either repeat or discard must be the number of bans and erasures")
	}
	if err := a.cfg.Decisions.Resolve(r.Context(), count, in.Repeat > 0); err != nil {
		return 0, nil, err
	}
	return a.getDecisions(r)
}

// Decisions returns the bans and erasures of other databases that wait for the operator.
func (c *Client) Decisions(ctx context.Context) (l DecisionList, err error) {
	return l, c.do(ctx, http.MethodGet, "/decisions", nil, &l)
}

// ResolveDecisions repeats or discards them, and returns those that still wait.
func (c *Client) ResolveDecisions(ctx context.Context, r Resolution) (l DecisionList, err error) {
	return l, c.do(ctx, http.MethodPost, "/decisions", r, &l)
}
