package admin

import (
	"context"
	"errors"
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
	var errs unreachableErrors
	for _, c := range clients {
		err := c.ping(ctx)
		if err == nil {
			return c, nil
		}
		errs = append(errs, err)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, errs
}

// unreachableErrors combines the errors of several nodes into one line.
type unreachableErrors []error

// Error lists the errors.
func (n unreachableErrors) Error() string {
	texts := make([]string, len(n))
	for i, err := range n {
		texts[i] = err.Error()
	}
	return "no node responds: " + strings.Join(texts, "; ")
}

// Unwrap returns the errors.
func (n unreachableErrors) Unwrap() []error { return n }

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
