package rollout

import (
	"cmp"
	"context"

	"catbird/conversation"
	"catbird/router/admin"
	"catbird/server/config"
)

// Rollout implements [admin.Rollouts].
func (k *Keeper) Rollout(ctx context.Context) (admin.Rollout, error) {
	s, err := k.load(ctx)
	if err != nil {
		return admin.Rollout{}, err
	}
	return s.view(), nil
}

// Control implements [admin.Rollouts].
func (k *Keeper) Control(ctx context.Context, c admin.RolloutCommand) (admin.Rollout, error) {
	if err := k.Save(ctx); err != nil { // the command must see a rollback that is not stored yet
		return admin.Rollout{}, err
	}
	s, err := k.update(ctx, func(s *state) error { return k.execute(c, s) })
	if err != nil {
		return admin.Rollout{}, err
	}
	k.report(k.Sync(ctx))
	return s.view(), nil
}

func (k *Keeper) execute(c admin.RolloutCommand, s *state) error {
	refuse := func(format string, args ...any) error {
		return conversation.NewError(conversation.InvalidRequest, format, args...)
	}
	switch c.Action {
	case "start":
		steps, err := config.ParsePlan(cmp.Or(c.Steps, k.cfg.Settings.Plan, config.DefaultPlan))
		switch {
		case err != nil:
			return refuse("steps: %v", err)
		case !bool(k.cfg.Settings.Enable):
			return refuse("node %s has started with ENABLE_ACTOR_SYSTEM=false. Restart the nodes with ENABLE_ACTOR_SYSTEM=true and ACTOR_ROLLOUT_PERCENT=0 first", k.cfg.Node)
		case s.plan.isActive():
			return refuse("a rollout is under way. Abort it first")
		}
		s.start(steps)
	case "reset":
		s.abort("An operator has removed the stored share.")
		s.setPercent(0)
	case "pause", "resume", "advance":
		switch {
		case !s.plan.isActive():
			return refuse("no rollout is under way")
		case c.Action == "pause":
			s.plan.State = admin.RolloutPaused
		case c.Action == "resume":
			s.plan.State = admin.RolloutRunning
		default:
			s.advance()
		}
	default:
		return refuse("action: must be start, pause, resume, advance or reset")
	}
	return nil
}
