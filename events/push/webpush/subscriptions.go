package webpush

import (
	"context"
	"crypto/ecdh"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// testTimeout is shorter than the time that a client waits for its request.
const testTimeout = 4 * time.Second

// Key returns the server's public key. The first call in a cluster creates it. No node caches it, because a
// restore can change it.
func (s *Sender) Key(ctx context.Context) ([]byte, error) {
	fresh, err := newKey()
	if err != nil {
		return nil, err
	}
	return s.cfg.Store.EnsurePushKey(ctx, fresh)
}

// Subscribe checks and stores the subscription of a device. It reports whether the push service has ended it before.
func (s *Sender) Subscribe(ctx context.Context, p persistence.PushSubscription) (ended bool, err error) {
	if err := s.check(&p); err != nil {
		return false, err
	}
	if ended, err = s.cfg.Store.PutPushSubscription(ctx, p); err != nil {
		return false, err
	}
	s.cfg.OnSubscribe(ctx)
	return ended, nil
}

// Test makes one attempt to send a test push to a device. It returns "sent", "failed", "refused", or "gone" if the
// device has no working subscription. The reason is only logged, because it may come from a private host.
func (s *Sender) Test(ctx context.Context, did, device string) (string, error) {
	targets, err := s.cfg.Store.PushTargets(ctx, []string{did})
	i := slices.IndexFunc(targets, func(t persistence.PushTarget) bool { return t.Device == device })
	if err != nil || i < 0 {
		return string(gone), err
	}
	m := &message{DID: did, target: &targets[i], withoutTopic: true, isTest: true}
	call, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	r := s.post(call, m)
	s.count(r.outcome, 1)
	s.reporter.report(hostOf(m.target.Endpoint), did, device, r)
	switch r.outcome {
	case gone:
		err = s.cfg.Store.EndPushSubscription(ctx, did, device, m.target.Endpoint)
	case forbidden:
		r.outcome = failed // as for a name that does not exist, so the caller learns no private names
	default:
	}
	return string(r.outcome), err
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
