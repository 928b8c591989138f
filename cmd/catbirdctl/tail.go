package main

import (
	"context"
	"errors"

	catbird "catbird/clients/go"
)

type tailCmd struct {
	accountFlags
	DID string `arg:"" name:"did" help:"The account."`
}

// Run prints the events of an account until the tool is interrupted. It never prints
// ciphertexts.
func (c *tailCmd) Run(ctx context.Context, t *tool) error {
	accounts, err := c.accounts()
	if err != nil {
		return err
	}
	cfg := catbird.Config{BaseURLs: c.URL}
	switch {
	case accounts != nil:
		cfg.Token, cfg.ServiceTokens = accounts.Token, accounts.ServiceTokens
	case c.JWTSecret != "":
		cfg.Token = catbird.HS256([]byte(c.JWTSecret.Reveal()), c.Audience)
	default:
		return errNoAccounts
	}
	client, err := catbird.New(cfg)
	if err != nil {
		return err
	}
	defer client.Close()
	err = client.As(c.DID).Subscribe(ctx, nil, func(e catbird.Event) error { return t.printEvent(e) })
	if errors.Is(err, context.Canceled) { // by the user
		return nil
	}
	return err
}

func (t *tool) printEvent(e catbird.Event) error {
	size := 0
	if e.Message != nil {
		size = len(*e.Message.Ciphertext)
		e.Message.Ciphertext = nil
	}
	if t.json {
		return newJSONEncoder(t.out).Encode(struct {
			Kind string `json:"$type"`
			catbird.Event
		}{e.Kind, e})
	}
	switch e.Kind {
	case catbird.EventMessage:
		m := e.Message
		return printLine(t.out, "%-9s %s seq %d epoch %d: %s, %d bytes from %s", e.Kind, e.ConvoID, m.Seq, m.Epoch, m.MessageType, size, m.Sender)
	case catbird.EventRead:
		return printLine(t.out, "%-9s %s up to seq %d", e.Kind, e.ConvoID, e.Seq)
	case catbird.EventEphemeral:
		return printLine(t.out, "%-9s %s %d bytes from %s", e.Kind, e.ConvoID, len(e.Payload), e.Sender)
	default:
		return printLine(t.out, "%-9s %s", e.Kind, e.ConvoID)
	}
}
