package server

import (
	"context"
	"fmt"
	"log/slog"

	"catbird/events/push"
)

// buildPush starts reporting unread messages, if a webhook is configured.
func (s *Server) buildPush(log *slog.Logger) error {
	if s.cfg.Push.URL == "" {
		return nil
	}
	webhook, err := push.NewWebhook(s.cfg.Push.URL.Reveal(), s.cfg.Push.Secret.Reveal())
	if err != nil {
		return fmt.Errorf("PUSH_WEBHOOK_SECRET: %w", err)
	}
	notifier := push.Start(push.Config{
		Store: s.store, LatestMessages: s.store.LatestMessages, Send: webhook.Send, Logger: log.With("component", "events"), Registerer: s.registry,
	})
	s.eventStore.OnMessageStored = notifier.Add
	s.push = push.StartRecovery(notifier, s.store, s.cfg.Cluster.LeaseTTL)
	s.hooks.Add("push notifications", s.cfg.Drain.Timeout/3, func(ctx context.Context) error {
		s.push.Stop(ctx)
		webhook.Close()
		return nil
	})
	return nil
}

// beginPushRecovery lets other nodes finish this node's notifications. The node needs a session.
func (s *Server) beginPushRecovery(ctx context.Context) {
	if s.push == nil {
		return
	}
	s.push.Begin(ctx, func() string {
		if session := s.cluster.Session.Current(); session != nil {
			return session.ID()
		}
		return ""
	})
}
