package status

import (
	"context"

	"catbird/router/admin"
)

// checkRollout returns nothing if no plan has ever started, or if the database is down, which the health check reports.
func checkRollout(ctx context.Context, node *admin.Client) []Finding {
	r, err := node.Rollout(ctx)
	switch {
	case err != nil, r.State == admin.RolloutNone:
		return nil
	case r.State == admin.RolloutRolledBack:
		return []Finding{problem("rollout", "The rollout has turned actors off at %d%%. %s", r.Steps[r.Step-1].Percent, r.Reason).
			advise("See more with: {ctl} rollout. To try again, run: {ctl} rollout start. To leave actors off, run: {ctl} rollout abort")}
	case r.State == admin.RolloutHeld, r.State == admin.RolloutPaused:
		return []Finding{note("rollout", "The rollout is %s at %d%%. %s", r.State, r.Steps[r.Step-1].Percent, r.Reason).advise("See more with: {ctl} rollout")}
	case r.State == admin.RolloutRunning:
		return []Finding{ok("rollout", "The rollout is running at %d%%.", r.Steps[r.Step-1].Percent)}
	default:
		return []Finding{ok("rollout", "No rollout is under way.")}
	}
}
