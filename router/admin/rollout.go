package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"catbird/persistence"
)

// The states of a [Rollout].
const (
	RolloutNone       = "none"
	RolloutRunning    = "running"
	RolloutHeld       = "held" // it continues by itself once its reason is gone
	RolloutPaused     = "paused"
	RolloutDone       = "done"
	RolloutAborted    = "aborted"
	RolloutRolledBack = "rolledBack"
)

// The verdicts of a [Criterion].
const (
	CriterionMet     = "met"
	CriterionMissed  = "missed"
	CriterionUnknown = "unknown"
)

// Rollout is the stored share of the actors, and the latest plan that has raised it.
type Rollout struct {
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Percent is nil if the nodes' settings decide.
	Percent     *int          `json:"percent"`
	Steps       []RolloutStep `json:"steps,omitempty"`
	Step        int           `json:"step,omitempty"` // from 1
	SecondsLeft float64       `json:"secondsLeft"`    // of the step
	// Actors and Direct cover the step. At 100%, Direct covers the step before.
	Actors          RolloutPath                  `json:"actors"`
	Direct          RolloutPath                  `json:"direct"`
	Criteria        []Criterion                  `json:"criteria,omitempty"`
	DuplicateEpochs []persistence.DuplicateEpoch `json:"duplicateEpochs,omitempty"` // up to 10
	History         []RolloutPoint               `json:"history,omitempty"`
}

// IsUnderWay reports whether a plan has started and not ended.
func (r Rollout) IsUnderWay() bool {
	return r.State == RolloutRunning || r.State == RolloutHeld || r.State == RolloutPaused
}

// RolloutStep is a step of a plan. Plans are stored with it.
type RolloutStep struct {
	Percent int     `json:"percent"`
	Seconds float64 `json:"seconds"`
}

// RolloutPath describes the changes of conversations that took one path.
type RolloutPath struct {
	Changes float64 `json:"changes"`
	Errors  float64 `json:"errors"`
	P95     float64 `json:"p95Ms"`
}

// RolloutPoint covers the time since the previous point. A P95 is 0 without changes. Plans are stored with it.
type RolloutPoint struct {
	At        time.Time `json:"at"`
	Percent   int       `json:"percent"`
	ActorsP95 float64   `json:"actorsP95Ms"`
	DirectP95 float64   `json:"directP95Ms"`
	Actors    int       `json:"actors"`
}

// Criterion is a condition for the end of a step. Goal, Actors and Direct are texts for people.
type Criterion struct {
	Name    string `json:"name"`
	Verdict string `json:"verdict"`
	Goal    string `json:"goal"`
	Actors  string `json:"actors,omitempty"`
	Direct  string `json:"direct,omitempty"`
}

// RolloutCommand is the body of POST /rollout.
type RolloutCommand struct {
	Action string `json:"action"`
	Steps  string `json:"steps,omitempty"`
}

// Rollouts shows and controls the rollout of the cluster. Its methods may be called from any goroutine.
type Rollouts interface {
	Rollout(ctx context.Context) (Rollout, error)
	Control(ctx context.Context, c RolloutCommand) (Rollout, error)
}

func (a *API) getRollout(r *http.Request) (int, any, error) {
	v, err := a.cfg.Rollouts.Rollout(r.Context())
	return http.StatusOK, v, err
}

func (a *API) postRollout(r *http.Request) (int, any, error) {
	var c RolloutCommand
	d := json.NewDecoder(http.MaxBytesReader(nil, r.Body, maxBody))
	d.DisallowUnknownFields()
	if err := d.Decode(&c); err != nil {
		return 0, nil, invalid("the body is not {action: string, steps: string}: %v", err)
	}
	v, err := a.cfg.Rollouts.Control(r.Context(), c)
	if err == nil {
		a.log.Info("rollout changed", "action", c.Action)
	}
	return http.StatusOK, v, err
}

// Rollout returns the rollout of the cluster.
func (c *Client) Rollout(ctx context.Context) (r Rollout, err error) {
	return r, c.do(ctx, http.MethodGet, "/rollout", nil, &r)
}

// ControlRollout starts or changes the rollout of the cluster.
func (c *Client) ControlRollout(ctx context.Context, command RolloutCommand) (r Rollout, err error) {
	return r, c.do(ctx, http.MethodPost, "/rollout", command, &r)
}
