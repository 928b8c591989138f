package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// maxHealthBytes limits how much of a health response is read, in bytes.
const maxHealthBytes = 64 << 10

// errNotForwarded explains a 404 from a health check, which a node itself never returns.
var errNotForwarded = errors.New("status 404 Not Found: the proxy in front of the nodes does not forward health checks; --without-health omits them")

// healthSteps returns the health checks.
func (r *smokeRun) healthSteps() []step {
	return []step{
		{name: "every node is alive", endpoint: "/health/live", run: r.onEveryNode("/health/live", nil)},
		{name: "every node is ready", endpoint: "/health/ready", run: r.onEveryNode("/health/ready", func(body []byte) error {
			var v struct {
				Ready bool `json:"ready"`
			}
			if err := json.Unmarshal(body, &v); err != nil || !v.Ready {
				return errors.New("the response does not say that the node is ready")
			}
			return nil
		})},
		{name: "every node is healthy", endpoint: "/health", run: r.onEveryNode("/health", func(body []byte) error {
			var v struct {
				Status   string   `json:"status"`
				Database string   `json:"database"`
				Problems []string `json:"problems"`
			}
			if err := json.Unmarshal(body, &v); err != nil {
				return fmt.Errorf("the response is not that of a node: %w", err)
			}
			if v.Status != "healthy" || v.Database != "connected" {
				err := fmt.Errorf("status %q, database %q", v.Status, v.Database)
				if len(v.Problems) > 0 {
					err = fmt.Errorf("%w: %q", err, v.Problems)
				}
				return err
			}
			return nil
		})},
	}
}

// requireTokenStep returns the step that requests the API without a token.
func (r *smokeRun) requireTokenStep() step {
	return step{name: "the API requires a token", endpoint: "getConvos", run: r.onEveryNode("/xrpc/"+catbird.Prefix+"getConvos", nil)}
}

// onEveryNode returns a step that requests path from each URL. Health checks must
// return status 200 and a body that check accepts, if set; the API must require a
// token.
func (r *smokeRun) onEveryNode(path string, check func(body []byte) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for _, base := range r.urls {
			status, body, err := r.get(ctx, base+path)
			if err == nil && strings.HasPrefix(path, "/xrpc/") {
				err = checkTokenRequired(status, body)
			} else if err == nil && status == http.StatusNotFound {
				err = errNotForwarded
			} else if err == nil && status != http.StatusOK {
				err = fmt.Errorf("status %d %s", status, http.StatusText(status))
			}
			if err == nil && check != nil {
				err = check(body)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", base, err)
			}
		}
		return nil
	}
}

func checkTokenRequired(status int, body []byte) error {
	var v struct {
		Error conversation.Code `json:"error"`
	}
	if json.Unmarshal(body, &v) != nil || status != http.StatusUnauthorized || v.Error != conversation.AuthenticationRequired {
		return fmt.Errorf("a request without a token returns %d %s", status, v.Error)
	}
	return nil
}

func (r *smokeRun) get(ctx context.Context, target string) (status int, body []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target, http.NoBody)
	if err != nil {
		return 0, nil, fmt.Errorf("create the request: %w", err)
	}
	resp, err := r.http.Do(req)
	if err != nil {
		var u *url.Error
		if errors.As(err, &u) {
			err = u.Err
		}
		return 0, nil, err
	}
	defer resp.Body.Close() // the body is read completely
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxHealthBytes))
	if err != nil {
		return 0, nil, fmt.Errorf("read the response: %w", err)
	}
	return resp.StatusCode, body, nil
}
