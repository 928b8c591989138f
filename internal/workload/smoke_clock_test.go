package workload_test

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"catbird/internal/workload"
	"catbird/test/harness"
	"catbird/test/sqlitetest"
	"catbird/test/tier"
)

// After removeDevice, the tokens of such an issuer look as if they were from before the removal.
func TestSmokeWithAnIssuerWhoseClockIsBehind(t *testing.T) {
	tier.More(t)
	t.Parallel()
	identities := workload.RandomIdentities([]byte(harness.Secret), "")
	identities.Token = func(did, nsid string) (string, error) {
		now := time.Now().Add(-3 * time.Second).Unix()
		claims := jwt.MapClaims{"iss": did, "lxm": nsid, "iat": now, "exp": now + 60, "jti": rand.Text()}
		return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(harness.Secret))
	}
	if r := smokeAs(t, identities, harness.Start(t, harness.DataDir(sqlitetest.Dir(t))).URL); !r.Passed {
		t.Errorf("failed: %q", stepsWithResult(r, workload.Failed))
	}
}
