package server

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/events/push"
	"catbird/events/push/webpush"
	"catbird/router"
	"catbird/router/auth"
)

// pushState is a node's push notifications.
type pushState struct {
	recovery  *push.Recovery // nil if there is neither a webhook nor Web Push
	webPush   router.WebPush // nil if it is off
	health    push.Health
	notifiers []*push.Notifier
	// subscribed is set once any device has had a subscription. Until then, Web Push reads and writes nothing else.
	subscribed atomic.Bool
}

// buildPush starts reporting unread messages. The webhook and Web Push each have a notifier, so that a
// failing webhook does not delay Web Push.
func (s *Server) buildPush(log *slog.Logger) error {
	base := push.Config{
		Store: s.store, LatestMessages: s.store.LatestMessages, Invitations: s.store, Settled: s.store.Settled,
		Mentioned: s.store.Mentioned, Logger: log.With("component", "events"),
	}
	var notifiers []*push.Notifier
	if s.cfg.Push.URL != "" {
		webhook, err := push.NewWebhook(s.cfg.Push.URL.Reveal(), s.cfg.Push.Secret.Reveal())
		if err != nil {
			return fmt.Errorf("PUSH_WEBHOOK_SECRET: %w", err)
		}
		webhook.Badges = s.store.Badges
		s.hooks.Add("push webhook", 0, func(context.Context) error {
			webhook.Close()
			return nil
		})
		cfg := base
		cfg.Send, cfg.Registerer = s.toAdmitted(s.recordingHealth(webhook.Send)), s.registry
		notifiers = append(notifiers, push.Start(cfg))
	}
	if s.cfg.Push.Web {
		cfg := base
		cfg.Send, cfg.Wanted = s.toAdmitted(s.buildWebPush(base.Logger).Send), s.push.subscribed.Load
		cfg.Registerer = prometheus.WrapRegistererWithPrefix("web_", s.registry)
		cfg.TakeRetractions, cfg.RepeatDeletions = s.store.TakeRetractions, webpush.AppleDelay
		web := push.Start(cfg)
		s.store.Retracts, s.store.OnDeleted = s.push.subscribed.Load, web.AddDeletion
		notifiers = append(notifiers, web)
	}
	if len(notifiers) == 0 {
		return nil
	}
	s.push.notifiers = notifiers
	s.push.recovery = push.StartRecovery(s.store, s.cfg.Cluster.LeaseTTL, notifiers...)
	s.store.OnMessageStored, s.store.OnInvited = s.push.recovery.Add, s.push.recovery.AddInvitation
	s.hooks.Add("push notifications", s.cfg.Drain.Timeout/3, func(ctx context.Context) error {
		s.push.recovery.Stop(ctx)
		return nil
	})
	return nil
}

func (p *pushState) addMentions(convo string, seq int64, dids []string) {
	for _, n := range p.notifiers {
		n.AddMentions(convo, seq, dids)
	}
}

func (s *Server) buildWebPush(log *slog.Logger) *webpush.Sender {
	sender := webpush.NewSender(webpush.Config{
		Store: s.store, Guard: webpush.Guard{IsPublic: auth.IsPublicAddress, AllowedHosts: s.cfg.Push.AllowHosts},
		Contact: s.cfg.PushContact(), OnSubscribe: s.noteSubscription, Health: &s.push.health, Logger: log, Registerer: s.registry,
	})
	s.push.webPush = sender
	s.hooks.Add("web push", s.cfg.Drain.Timeout/10, func(ctx context.Context) error {
		sender.Stop(ctx)
		return nil
	})
	return sender
}

type sendFunc = func(ctx context.Context, id string, batch []push.Notification) error

// recordingHealth returns a Send that records how each call of the webhook ends.
func (s *Server) recordingHealth(send sendFunc) sendFunc {
	return func(ctx context.Context, id string, batch []push.Notification) error {
		err := send(ctx, id, batch)
		s.push.health.Record("PUSH_WEBHOOK_URL", "", err)
		return err
	}
}

// toAdmitted returns a Send that leaves out the accounts that the node refuses.
func (s *Server) toAdmitted(send sendFunc) sendFunc {
	return func(ctx context.Context, id string, batch []push.Notification) error {
		batch = slices.DeleteFunc(slices.Clone(batch), func(n push.Notification) bool { return s.moderator.gate.Check(n.DID) != nil })
		if len(batch) == 0 {
			return nil
		}
		return send(ctx, id, batch)
	}
}

// beginPush is called when the node has a session, before it serves clients.
func (s *Server) beginPush(ctx context.Context) {
	if s.cfg.Push.URL != "" {
		s.beginPushRecovery(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Limits.RequestTimeout)
	defer cancel()
	_ = s.readVersions(ctx) // finds the first subscription; after a failure, the job tries again
}

func (s *Server) noteSubscription(ctx context.Context) {
	if !s.push.subscribed.Swap(true) {
		s.beginPushRecovery(ctx)
	}
}

// beginPushRecovery lets other nodes finish this node's notifications.
func (s *Server) beginPushRecovery(ctx context.Context) {
	s.push.recovery.Begin(ctx, func() string {
		if session := s.cluster.Session.Current(); session != nil {
			return session.ID()
		}
		return ""
	})
}
