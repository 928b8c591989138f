package main

import (
	"context"
	"errors"
	"fmt"

	catbird "catbird/clients/go"
	"catbird/server/config"
)

type tokenCmd struct {
	audienceFlags
	URL       string        `name:"url" default:"http://127.0.0.1:8080" placeholder:"URL" help:"URL of the client port of a node or a load balancer."`
	JWTSecret config.Secret `name:"jwt-secret" env:"JWT_SECRET" help:"The JWT_SECRET of the servers."`
	DID       string        `arg:"" name:"did" help:"The account, such as did:plc:alice. It does not have to exist."`
}

// Run creates a session and prints its access token.
func (c *tokenCmd) Run(ctx context.Context, t *tool) error {
	if c.JWTSecret == "" {
		return errors.New("--jwt-secret (JWT_SECRET) is required; a server with DEV_TOKENS=true and without one logs it when it starts")
	}
	client, err := catbird.New(catbird.Config{BaseURLs: []string{c.URL}, Token: catbird.HS256([]byte(c.JWTSecret.Reveal()), c.Audience)})
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, t.timeoutOr(requestTimeout))
	defer cancel()
	token, err := client.As(c.DID).AccessToken(ctx)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(t.out, token)
	return err
}
