package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// failoverTimeout is how long one of several nodes may take to respond.
const failoverTimeout = 3 * time.Second

// FirstReachable returns a client of the first node in bases that responds. If bases has only one
// node, FirstReachable returns its client without contacting it. It takes at most failoverTimeout
// per node.
func FirstReachable(ctx context.Context, cfg ClientConfig, bases []string) (*Client, error) {
	var clients []*Client
	for _, base := range bases {
		if base = strings.TrimSpace(base); base == "" {
			continue
		}
		c, err := NewClient(cfg, "", base)
		if err != nil {
			return nil, err
		}
		clients = append(clients, c)
	}
	switch len(clients) {
	case 0:
		return nil, errors.New("no node was given")
	case 1:
		return clients[0], nil
	}
	failure, separator := errors.New("no node responds"), ":"
	for _, c := range clients {
		err := c.ping(ctx)
		if err == nil {
			return c, nil
		}
		failure, separator = fmt.Errorf("%w%s %w", failure, separator, err), ";"
		if ctx.Err() != nil {
			break
		}
	}
	return nil, failure
}

// ping returns an error if the node does not respond. An error response counts as a response.
func (c *Client) ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, failoverTimeout, errTimeout)
	defer cancel()
	_, err := c.Node(ctx)
	var unreachable *UnreachableError
	if errors.As(err, &unreachable) {
		return unreachable
	}
	return nil
}
