package persistence

import (
	"context"
	"time"
)

// SigningKeyLife is how long a key is used, and stored, after it was last found in its DID document. It must be
// much longer than a session, because a key is fetched when a session begins, and is needed again when it ends.
const SigningKeyLife = 7 * 24 * time.Hour

// SigningKey is the public key in an account's DID document.
type SigningKey struct {
	Key string        // in multibase
	Age time.Duration // since the document was fetched
}

// SigningKeys stores the keys that nodes use while the PLC directory fails. Ages use the database's clock.
type SigningKeys interface {
	// SaveSigningKey stores an account's key, unless the stored one was fetched later.
	SaveSigningKey(ctx context.Context, account string, k SigningKey) error
	// SigningKey returns an account's key, or the zero value.
	SigningKey(ctx context.Context, account string) (SigningKey, error)
}
