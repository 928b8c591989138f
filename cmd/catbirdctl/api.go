package main

import (
	"context"
	"errors"
	"strings"
	"unicode/utf8"

	"catbird/internal/printable"
	"catbird/internal/textfile"
)

type apiCmd struct {
	Method string `arg:"" help:"GET, PUT, POST or DELETE."`
	Path   string `arg:"" help:"Path and query, such as /cluster/owner?convoId=00ff."`
	Data   string `name:"data" short:"d" help:"Body of the request; - reads it from standard input."`
}

// Run sends the request and prints the response.
func (c *apiCmd) Run(ctx context.Context, t *tool) (err error) {
	body := c.Data
	if body == "-" {
		if body, err = textfile.Read("-"); err != nil {
			return err
		}
	}
	node, err := t.connect(ctx, t.timeoutOr(requestTimeout))
	if err != nil {
		return err
	}
	data, err := node.Request(ctx, strings.ToUpper(c.Method), c.Path, strings.NewReader(body))
	if err != nil {
		return err
	}
	if !utf8.Valid(data) { // a profile
		if writesToTerminal(t.out) {
			return errors.New("the response is binary: redirect it to a file")
		}
		_, err = t.out.Write(data)
		return err
	}
	_, err = printable.NewWriter(t.out).Write(data)
	return err
}
