package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/bluesky-social/indigo/atproto/syntax"

	"catbird/events/push"
	"catbird/persistence"
	"catbird/router/admin"
	"catbird/router/auth"
	"catbird/router/moderation"
	"catbird/server/config"
)

// reportRetryRounds is the number of rounds after which the webhook gets a report again: 30 seconds.
const reportRetryRounds = 6

var errNoLookups = errors.New("a node with DEV_TOKENS looks up no accounts")

// moderator holds the parts of a node that apply bans and quotas, and deliver reports.
type moderator struct {
	store    persistence.Store
	log      *slog.Logger
	gate     *moderation.Gate
	quotas   *moderation.Quotas
	webhook  *push.Webhook     // nil without REPORT_WEBHOOK_URL
	resolver *auth.DIDResolver // nil with DEV_TOKENS
}

func (s *Server) buildModerator() error {
	c := s.cfg.Moderation
	allowed, err := c.Allowed()
	if err != nil {
		return err
	}
	m := &moderator{store: s.store, log: s.log}
	policy := moderation.Policy{Private: c.IsPrivate(), Allowed: allowed, Contact: c.OperatorContact()}
	m.gate = moderation.NewGate(recordingStore{s.store, s.record}, policy, func() { s.events.EndRefused(m.gate.Check) })
	m.gate.Restore = s.record.Compare
	var usage persistence.Usage = s.store
	if s.evictor != nil {
		usage = s.evictor
	}
	m.quotas = moderation.NewQuotas(usage, c.MaxConvos, c.MaxBytes)
	if c.WebhookURL != "" {
		if m.webhook, err = push.NewWebhook(c.WebhookURL.Reveal(), c.WebhookSecret.Reveal()); err != nil {
			return fmt.Errorf("REPORT_WEBHOOK_SECRET: %w", err)
		}
		s.hooks.Add("report webhook", 0, func(context.Context) error {
			m.webhook.Close()
			return nil
		})
	}
	s.moderator = m
	return nil
}

func (s *Server) adminModeration() admin.Moderation {
	m := s.moderator
	return admin.Moderation{Store: s.store, Gate: m.gate, Files: s.blobs, ResolveHandle: m.resolveHandle, FindHandle: m.findHandle}
}

// keepPrivate records in the database whether the settings make the service private. If the settings do not say, it
// applies the recorded value, so that a lost or emptied setting does not open the service.
func (m *moderator) keepPrivate(ctx context.Context, settings config.Moderation) error {
	recorded, err := m.store.IsPrivate(ctx)
	if err != nil {
		return err
	}
	if recorded && settings.Private == nil && !settings.IsPrivate() {
		m.gate.MakePrivate()
		settings.WasPrivate = true
	}
	if settings.WasPrivate {
		m.log.Warn("the service stays private, because it was: set PRIVATE_SERVICE=true, or PRIVATE_SERVICE=false to open it")
	}
	if private := m.gate.Private(); private != recorded {
		if err := m.store.SetPrivate(ctx, private); err != nil { // a node must also start with a full disk
			m.log.Warn("the database does not record whether the service is private, until the next start", "error", err)
		}
	}
	return nil
}

// logPolicy logs who may use the service. The gate must have read the allowed accounts.
func (m *moderator) logPolicy() {
	switch allowed := len(m.gate.Allowed()); {
	case !m.gate.Private() && allowed > 0:
		m.log.Warn("the service is public: the list of allowed accounts applies only with PRIVATE_SERVICE=true", "accounts", allowed)
	case !m.gate.Private():
		m.log.Info("the service is public: every account can use it, unless you set PRIVATE_SERVICE=true")
	case allowed == 0:
		m.log.Warn("the service is private, and no account is allowed: run catbirdctl allow HANDLE")
	default:
		m.log.Info("the service is private: only allowed accounts can use it", "accounts", allowed)
	}
}

func (m *moderator) resolveHandle(ctx context.Context, handle syntax.Handle) (string, error) {
	if m.resolver == nil {
		return "", errNoLookups
	}
	return m.resolver.ResolveHandle(ctx, handle)
}

func (m *moderator) findHandle(ctx context.Context, did string) (string, error) {
	if m.resolver == nil {
		return "", errNoLookups
	}
	return m.resolver.FindHandle(ctx, did)
}

func (m *moderator) deleteOldReports(ctx context.Context) error {
	return moderation.DeleteOldReports(ctx, m.store)
}
