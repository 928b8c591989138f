package webpush

import (
	"context"
	"crypto/ecdh"

	"catbird/conversation"
	"catbird/persistence"
)

// Key returns the server's public key. The first call in a cluster creates it. No node caches it, because a
// restore can change it.
func (s *Sender) Key(ctx context.Context) ([]byte, error) {
	fresh, err := newKey()
	if err != nil {
		return nil, err
	}
	return s.cfg.Store.EnsurePushKey(ctx, fresh)
}

// Subscribe checks and stores the subscription of a device.
func (s *Sender) Subscribe(ctx context.Context, p persistence.PushSubscription) error {
	if err := s.check(&p); err != nil {
		return err
	}
	if err := s.cfg.Store.PutPushSubscription(ctx, p); err != nil {
		return err
	}
	s.cfg.OnSubscribe(ctx)
	return nil
}

func (s *Sender) check(p *persistence.PushSubscription) error {
	if len(p.Endpoint) > conversation.MaxPushEndpoint {
		return conversation.NewError(conversation.InvalidRequest, "endpoint: more than %d bytes", conversation.MaxPushEndpoint)
	}
	if _, err := s.cfg.Guard.parse(p.Endpoint); err != nil {
		return conversation.NewError(conversation.InvalidRequest, "endpoint: %v", err)
	}
	if _, err := ecdh.P256().NewPublicKey(p.P256DH); err != nil {
		return conversation.NewError(conversation.InvalidRequest, "p256dh: must be an uncompressed point on P-256")
	}
	if len(p.Auth) != AuthSize {
		return conversation.NewError(conversation.InvalidRequest, "auth: must have %d bytes", AuthSize)
	}
	if len(p.URL) > conversation.MaxPushURL {
		return conversation.NewError(conversation.InvalidRequest, "url: more than %d bytes", conversation.MaxPushURL)
	}
	if _, err := parseURL(p.URL); p.URL != "" && err != nil {
		return conversation.NewError(conversation.InvalidRequest, "url: %v", err)
	}
	return nil
}
