package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"catbird/internal/ctxwait"
	"catbird/router/admin"
	"catbird/server/config"
)

// errUnderWay selects the exit code exitUnderWay.
var errUnderWay = errors.New("the rollout is under way")

// digits matches the figures of a reason, which change without a change of the state.
var digits = regexp.MustCompile(`\d+`)

type rolloutCmd struct {
	Show    showRolloutCmd  `cmd:"" default:"withargs" help:"Show the step, the time left and the criteria. This is the default. The exit code is 0 if the plan is done, 4 if it is under way, and otherwise 1."`
	Start   startRolloutCmd `cmd:"" help:"Raise the share of the actors in steps, and turn them off if they fail."`
	Pause   rolloutAction   `cmd:"" help:"Stay at the current step. Actors are still turned off if they fail."`
	Resume  rolloutAction   `cmd:"" help:"Continue after a pause."`
	Advance rolloutAction   `cmd:"" help:"End the current step now, whether or not it meets the criteria."`
	Abort   abortRolloutCmd `cmd:"" help:"End the plan and turn actors off, like flags set --all --actor-system=false."`
	Reset   rolloutAction   `cmd:"" help:"End the plan and remove the stored percentage, so that ACTOR_ROLLOUT_PERCENT applies again."`
}

type startRolloutCmd struct {
	Steps *string `name:"steps" placeholder:"PERCENT:TIME,…" help:"The steps. The default is the node's ACTOR_ROLLOUT_PLAN, or else 10:24h,50:48h,100:7d."`
}

// Run starts a plan.
func (c *startRolloutCmd) Run(ctx context.Context, t *tool) error {
	start := admin.RolloutCommand{Action: "start"}
	if c.Steps != nil {
		if start.Steps = strings.TrimSpace(*c.Steps); start.Steps == "" {
			return errors.New("--steps: is empty: write steps such as 10:1h,100:1d, or leave it out for the default")
		}
	}
	return controlRollout(ctx, t, start)
}

// rolloutAction is a command that has the name of its action.
type rolloutAction struct{}

// Run sends the action.
func (rolloutAction) Run(ctx context.Context, t *tool, command *kong.Context) error {
	return controlRollout(ctx, t, admin.RolloutCommand{Action: command.Selected().Name})
}

func controlRollout(ctx context.Context, t *tool, c admin.RolloutCommand) error {
	return query(ctx, t, func(node *admin.Client) (admin.Rollout, error) { return node.ControlRollout(ctx, c) }, writeRollout)
}

type abortRolloutCmd struct{}

// Run starts a rollback, which also works while the database is down.
func (abortRolloutCmd) Run(ctx context.Context, t *tool) error {
	return (&setFlagsCmd{ActorSystem: new(config.Switch(false))}).setAll(ctx, t)
}

type showRolloutCmd struct {
	Watch bool          `name:"watch" help:"Refresh until the plan ends. If the output is not a terminal, print each change of its state."`
	Every time.Duration `name:"every" default:"2s" help:"Interval between updates, from 100ms to 1h."`
}

// Run shows the rollout.
func (c *showRolloutCmd) Run(ctx context.Context, t *tool) error {
	if err := checkDuration("--every", c.Every, minWatchInterval, time.Hour); err != nil {
		return err
	}
	r, err := requestRollout(ctx, t)
	if err == nil && c.Watch && r.IsUnderWay() {
		r, err = c.watch(ctx, t, r)
	}
	if err == nil {
		err = write(t, r, writeRollout)
	}
	switch {
	case err != nil, r.State == admin.RolloutDone:
		return err
	case r.IsUnderWay():
		return errUnderWay
	default:
		return errCheckFailed
	}
}

func requestRollout(ctx context.Context, t *tool) (admin.Rollout, error) {
	node, err := t.connect(ctx, t.timeoutOr(watchTimeout))
	if err != nil {
		return admin.Rollout{}, err
	}
	return node.Rollout(ctx)
}

// watch returns the last state when the plan has ended, ctx is done, or a key is pressed. It keeps trying while nodes
// restart or the database is down.
func (c *showRolloutCmd) watch(ctx context.Context, t *tool, r admin.Rollout) (admin.Rollout, error) {
	var failure error
	var printed string
	show := func() error {
		state := fmt.Sprint(r.State, r.Step, failure != nil, digits.ReplaceAllString(r.Reason, ""))
		if state == printed {
			return nil
		}
		if printed = state; failure != nil {
			return t.warn([]string{"no current state: " + failure.Error()})
		}
		return write(t, r, func(w io.Writer, r admin.Rollout) error {
			return printLine(w, "%s  %s %s", formatTime(time.Now()), rolloutHeadline(r).text, r.Reason)
		})
	}
	if !t.json {
		if s, ok := openScreen(t.streams); ok {
			defer s.close()
			ctx = s.untilQuit(ctx)
			show = func() error {
				return s.draw(func(width, height int, colors bool) []string {
					p := rolloutPage(r, width, colors)
					if p.line(); failure != nil {
						p.line(yellow("No current state: " + failure.Error()))
					}
					p.line(faint(time.Now().Format(time.TimeOnly) + "    q: quit"))
					return p.lines[:min(len(p.lines), height)]
				})
			}
		}
	}
	for r.IsUnderWay() {
		if err := show(); err != nil || !ctxwait.Sleep(ctx, c.Every) {
			return r, err
		}
		var next admin.Rollout
		if next, failure = requestRollout(ctx, t); failure == nil {
			r = next
		}
	}
	return r, nil
}
