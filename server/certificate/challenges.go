package certificate

import (
	"context"
	"crypto/tls"
	"sync/atomic"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// challenges holds the responses with which the node proves that it serves the domain.
type challenges struct {
	http        atomic.Pointer[acme.Challenge]
	certificate atomic.Pointer[tls.Certificate]
}

// Present implements [acmez.Solver].
func (c *challenges) Present(_ context.Context, challenge acme.Challenge) error {
	if challenge.Type == acme.ChallengeTypeHTTP01 {
		c.http.Store(&challenge)
		return nil
	}
	cert, err := acmez.TLSALPN01ChallengeCert(challenge)
	c.certificate.Store(cert)
	return err
}

// CleanUp implements [acmez.Solver].
func (c *challenges) CleanUp(context.Context, acme.Challenge) error {
	c.http.Store(nil)
	c.certificate.Store(nil)
	return nil
}
