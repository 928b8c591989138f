package router

import (
	"context"
	"errors"
	"net/netip"
	"strconv"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/auth"
)

// limitKey returns the name under which a request counts toward the limits of its account. Each device's key has
// limits of its own, and so have removals, so that a stolen device cannot keep its owner from removing it.
func limitKey(caller auth.Caller, e *endpoint) string {
	account := conversation.Account(caller.DID)
	switch {
	case caller.Device != "":
		return account + "#" + caller.Device
	case e.name == "removeDevice":
		return account + " removals"
	}
	return account
}

// limitAccount counts the request toward the account's rate limit and reports the
// remaining quota in the RateLimit headers.
func (rt *Router) limitAccount(r *request, account string) error {
	if rt.accountLimiter == nil {
		return nil
	}
	quota := rt.accountLimiter.TakeN(account, max(1, r.endpoint.cost))
	h := r.writer.Header()
	values := []string{strconv.Itoa(quota.Limit), strconv.Itoa(quota.Remaining), seconds(quota.Reset)} // h.Set would allocate twice for each
	h["Ratelimit-Limit"], h["Ratelimit-Remaining"], h["Ratelimit-Reset"] = values[0:1:1], values[1:2:2], values[2:]
	if quota.OK {
		return nil
	}
	return rateLimitError(quota)
}

// limitAddress counts a request without a valid token toward the rate limit of its
// address. It returns err, or RateLimitExceeded if the limit is reached.
func (rt *Router) limitAddress(r *request, err error) error {
	if quota := rt.addressLimiter.take(rt.config.originOf(r.http)); !quota.OK {
		return rateLimitError(quota)
	}
	return err
}

// isNodeFailure reports whether a token could not be looked up, which says nothing about its sender.
func isNodeFailure(err error) bool {
	return !errors.Is(err, context.Canceled) &&
		(errors.Is(err, persistence.ErrUnavailable) || conversation.CodeOf(err) == conversation.Unavailable)
}

func rateLimitError(quota auth.Quota) error {
	e := conversation.NewError(conversation.RateLimitExceeded, "too many requests; try again in %s s", seconds(quota.Retry))
	e.RetryAfter = max(quota.Retry, time.Nanosecond) // 0 would leave the header out
	return e
}

// addressLimiter limits requests without a valid token by their origin. nil means no limit.
type addressLimiter struct {
	clients  *auth.RateLimiter[origin]
	gateways *auth.RateLimiter[netip.Addr]
}

func newAddressLimiter(c *Config) *addressLimiter {
	if c.RateLimit <= 0 {
		return nil
	}
	return &addressLimiter{
		clients:  auth.NewRateLimiter[origin](c.RateLimit, c.RateBurst, c.Clock),
		gateways: auth.NewRateLimiter[netip.Addr](clientsPerGateway*c.RateLimit, clientsPerGateway*c.RateBurst, c.Clock),
	}
}

// take counts a request. One that exceeds the client's limit costs the gateway nothing.
func (l *addressLimiter) take(o origin) auth.Quota {
	if l == nil {
		return auth.Quota{OK: true}
	}
	quota := l.clients.Take(o)
	if quota.OK && o.gateway.IsValid() {
		return l.gateways.Take(o.gateway)
	}
	return quota
}

func (l *addressLimiter) exhausted(o origin) bool {
	return l != nil && (l.clients.Exhausted(o) || o.gateway.IsValid() && l.gateways.Exhausted(o.gateway))
}
