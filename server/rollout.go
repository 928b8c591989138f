package server

import (
	"cmp"
	"context"
	"time"

	"catbird/router/moderation"
	"catbird/server/alert"
	"catbird/server/rollout"
)

// alertTimeout bounds one attempt to reach ALERT_URL.
const alertTimeout = 5 * time.Second

func (s *Server) buildRollout(o Options) {
	s.share = rollout.New(rollout.Config{
		Node: s.cfg.Cluster.NodeName, Settings: s.cfg.Actors, Store: s.store,
		Flags: s.cluster.Dispatcher.Flags, SetFlags: s.cluster.SetFlags, Logger: s.log,
	})
	notifier := alert.Sender{Alerts: s.cfg.Alerts, Name: cmp.Or(s.cfg.Site.Domain, s.cfg.Cluster.NodeName), Timeout: alertTimeout, Pause: time.Second}
	s.judge = rollout.NewJudge(s.share, rollout.JudgeConfig{
		Interval: cmp.Or(o.ModerationInterval, moderation.Interval), Shares: s.memberShares, Registerer: s.registry,
		Actors: func() (int, int64) { return s.cluster.Actors.Active(), s.cluster.Actors.Crashes() },
		Probe: func(ctx context.Context) error {
			_, err := s.store.TakeTurn(ctx, "judge_rollout", 0)
			return err
		},
		Alert: func(ctx context.Context, text string) error {
			if notifier.Alerts.URL == "" {
				return nil
			}
			return notifier.Send(ctx, text)
		},
	})
}

// memberShares returns the share that each member serves with actors.
func (s *Server) memberShares() map[string]int {
	shares := map[string]int{}
	for _, m := range s.cluster.Members.View().Members() {
		if shares[m.Name] = 0; m.ActorsEnabled {
			shares[m.Name] = m.RolloutPercent
		}
	}
	return shares
}
