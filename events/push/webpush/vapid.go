package webpush

import (
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"catbird/persistence"
)

const (
	// tokenLife is half of what RFC 8292 allows, so that a wrong clock does no harm. Push services ask
	// senders to reuse tokens.
	tokenLife  = 12 * time.Hour
	tokenReuse = 6 * time.Hour
	maxTokens  = 4096
)

func newKey() (persistence.PushKey, error) {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return persistence.PushKey{}, fmt.Errorf("generate a push key: %w", err)
	}
	return persistence.PushKey{Public: key.PublicKey().Bytes(), Private: key.Bytes()}, nil
}

// tokens signs and caches the Authorization headers of RFC 8292. The zero value is ready for use.
type tokens struct {
	mu     sync.Mutex
	signed map[tokenScope]token
}

type tokenScope struct{ origin, contact, serverKey string }

type token struct {
	header string
	at     time.Time
}

// header returns the Authorization header for the push service at origin. contact may be "".
func (c *tokens) header(t *persistence.PushTarget, origin, contact string) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	scope, now := tokenScope{origin, contact, string(t.ServerKey)}, time.Now().Round(0) // by the wall clock, like the expiry
	if old, ok := c.signed[scope]; ok && now.Sub(old.at).Abs() < tokenReuse {
		return old.header, nil
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), t.PrivateKey)
	if err != nil {
		return "", fmt.Errorf("read the push key: %w", err)
	}
	claims := jwt.MapClaims{"aud": origin, "exp": now.Add(tokenLife).Unix()}
	if contact != "" {
		claims["sub"] = contact
	}
	signed, err := jwt.NewWithClaims(jwt.SigningMethodES256, claims).SignedString(key)
	if err != nil {
		return "", fmt.Errorf("sign a token: %w", err)
	}
	if c.signed == nil || len(c.signed) >= maxTokens {
		c.signed = map[tokenScope]token{}
	}
	header := "vapid t=" + signed + ", k=" + base64.RawURLEncoding.EncodeToString(t.ServerKey)
	c.signed[scope] = token{header, now}
	return header, nil
}
