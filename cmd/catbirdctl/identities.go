package main

import (
	"errors"
	"fmt"

	"catbird/internal/textfile"
	"catbird/internal/workload"
	"catbird/server/config"
)

// audienceFlags name the service that tokens are for, with the settings of its nodes.
type audienceFlags struct {
	Audience string `name:"audience" env:"SERVICE_DID" help:"The servers' SERVICE_DID, the audience of the tokens. If empty, the did:web of SERVICE_DOMAIN."`
	Domain   string `name:"service-domain" env:"SERVICE_DOMAIN" hidden:""`
}

// AfterApply is called by kong once it has set the flags.
func (c *audienceFlags) AfterApply() (err error) {
	c.Audience, err = config.ServiceDIDOf(c.Audience, c.Domain)
	return err
}

// accountFlags select the nodes and the accounts that simulated clients use.
type accountFlags struct {
	audienceFlags
	URL       []string      `name:"url" required:"" placeholder:"URL" help:"URL of the client port of a node or a load balancer; repeat it, or separate several with commas, to use them in turn."`
	JWTSecret config.Secret `name:"jwt-secret" env:"JWT_SECRET" help:"The JWT_SECRET of servers with DEV_TOKENS=true; signs the tokens of test accounts."`
	Keys      string        `name:"keys" xor:"accounts" placeholder:"FILE" help:"Instead of --jwt-secret: a file with accounts, one per line: the DID and its private key in multibase."`
	Token     string        `name:"token" xor:"accounts" placeholder:"FILE" help:"Instead of --jwt-secret: a file with service tokens, one per line. With ENFORCE_JTI, each request needs its own token. With ENFORCE_LXM, each endpoint does."`
}

var errNoAccounts = errors.New("one of --jwt-secret (JWT_SECRET), --keys and --token is required")

// accounts returns the accounts from --keys or --token, or nil if neither is set. Both take
// precedence over JWT_SECRET in the environment.
func (c *accountFlags) accounts() (*workload.Identities, error) {
	flag, name := "--token", c.Token
	read := workload.ReadTokens
	if c.Keys != "" {
		flag, name = "--keys", c.Keys
		read = func(text string) (*workload.Identities, error) { return workload.ReadKeys(text, c.Audience) }
	}
	if name == "" {
		return nil, nil
	}
	text, err := textfile.Read(name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	accounts, err := read(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	return accounts, nil
}
