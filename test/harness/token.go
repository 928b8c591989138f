package harness

import (
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Token returns a service token for did that is valid for a day. secret must be the nodes'
// JWT_SECRET. Nodes accept the token repeatedly and for any method if they run with
// ENFORCE_JTI=false and ENFORCE_LXM=false.
func Token(secret, did string) (string, error) {
	now := time.Now()
	t, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.RegisteredClaims{
		Issuer: did, IssuedAt: jwt.NewNumericDate(now), ExpiresAt: jwt.NewNumericDate(now.Add(24 * time.Hour)),
	}).SignedString([]byte(secret))
	if err != nil {
		return "", fmt.Errorf("signing a token: %w", err)
	}
	return t, nil
}
