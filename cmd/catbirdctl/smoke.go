package main

import (
	"context"
	"time"

	"catbird/internal/workload"
)

// smokeTimeout is the default of --timeout for a smoke test.
const smokeTimeout = 2 * time.Minute

type smokeCmd struct {
	accountFlags
	Anonymous     bool `name:"anonymous" xor:"accounts" help:"Run only the steps that need no token: health, and that the API requires a token."`
	WithoutHealth bool `name:"without-health" help:"Omit the health checks, for proxies that forward only /xrpc."`
}

// Run tests the deployment.
func (c *smokeCmd) Run(ctx context.Context, t *tool) error {
	accounts, err := c.accounts()
	switch {
	case err != nil:
		return err
	case accounts != nil, c.Anonymous:
	case c.JWTSecret != "":
		accounts = workload.RandomIdentities([]byte(c.JWTSecret.Reveal()), c.Audience)
	default:
		return errNoAccounts
	}
	ctx, cancel := context.WithTimeout(ctx, t.timeoutOr(smokeTimeout))
	defer cancel()
	report, err := workload.Smoke(ctx, workload.SmokeConfig{BaseURLs: c.URL, Identities: accounts, WithoutHealth: c.WithoutHealth})
	if err != nil {
		return err
	}
	return writeCheck(t, report, writeSmokeReport, report.Passed)
}
