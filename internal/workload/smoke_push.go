package workload

import (
	"cmp"
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// mute mutes and unmutes the conversation. The step is optional, because older token files lack these
// methods.
func (s *script) mute(ctx context.Context) error {
	err := s.alice.MuteConvo(ctx, s.id)
	if err == nil {
		err = s.alice.UnmuteConvo(ctx, s.id)
	}
	return optionalPush(err)
}

// archive archives and unarchives the conversation. Like mute, the step is optional.
func (s *script) archive(ctx context.Context) error {
	err := s.alice.ArchiveConvo(ctx, s.id)
	if err == nil {
		err = s.alice.UnarchiveConvo(ctx, s.id)
	}
	return optionalPush(err)
}

// subscribe calls the methods of push subscriptions. It passes a wrong server key, so that the server stores nothing
// and contacts no push service.
func (s *script) subscribe(ctx context.Context) error {
	if _, err := s.bob.GetPushKey(ctx); err != nil {
		return optionalPush(err)
	}
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	encode := base64.RawURLEncoding.EncodeToString
	public := encode(key.PublicKey().Bytes())
	err = s.bob.PutPushSubscription(ctx, catbird.PushSubscription{Endpoint: "https://localhost:1/", P256DH: public, Auth: encode(key.Bytes()[:16]), ServerKey: public})
	if catbird.NameOf(err) != conversation.PushKeyChanged {
		return cmp.Or(optionalPush(err), errors.New("the subscription was stored"))
	}
	if err = s.bob.DeletePushSubscription(ctx); err == nil {
		_, err = s.bob.TestPush(ctx)
	}
	if catbird.NameOf(err) == conversation.RateLimitExceeded { // several runs in a row can reach the rate limit
		return nil
	}
	return optionalPush(err)
}

func optionalPush(err error) error {
	if errors.Is(err, errMissingToken) || catbird.NameOf(err) == conversation.PushUnavailable {
		return fmt.Errorf("%w: %w", errOptional, err)
	}
	return err
}
