package harness

import (
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"

	catbird "catbird/clients/go"
)

// NewPushSubscription returns a valid subscription for the key of caller's server.
func NewPushSubscription(ctx context.Context, caller *catbird.Caller, endpoint string) (catbird.PushSubscription, error) {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return catbird.PushSubscription{}, err
	}
	encode := base64.RawURLEncoding.EncodeToString
	s := catbird.PushSubscription{Endpoint: endpoint, P256DH: encode(key.PublicKey().Bytes()), Auth: encode(key.Bytes()[:16])}
	s.ServerKey, err = caller.GetPushKey(ctx)
	return s, err
}
