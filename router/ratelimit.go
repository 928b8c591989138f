package router

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/auth"
)

// limitKey returns the name under which a request counts toward the limits of its account. Each device's key has
// limits of its own, so that a stolen device cannot use up those of its owner.
func limitKey(caller auth.Caller, e *endpoint) string {
	account := conversation.Account(caller.DID)
	switch {
	case caller.Device != "":
		return account + "#" + caller.Device
	case e.has(ownLimits):
		return account + " " + e.name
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

// origin identifies where a request comes from, for the limits per address. Each field is a result of networkOf.
type origin struct {
	client netip.Addr
	// gateway is the private address that named client in X-Forwarded-For, if that address is not known to be a proxy.
	// It is probably a proxy, but may be a client that forges the header. Requests through a gateway therefore never
	// count toward the limit of the same client address on another path. All requests through one gateway also share a
	// limit.
	gateway netip.Addr
}

// clientsPerGateway is the shared limit of a gateway, as a multiple of the limit of one client.
const clientsPerGateway = 10

// originOf returns the origin of a request. It follows X-Forwarded-For from its end, for as long as the address that
// wrote an entry is a proxy.
func (c *Config) originOf(hr *http.Request) (o origin) {
	address, _ := parseAddress(hr.RemoteAddr) // connections without an address share one limit
	// A request over TLS has passed no proxy of the operator, even if a port mapping gives it a private address.
	guess := len(c.TrustedProxies) == 0 && hr.TLS == nil
	certain := c.BehindProxy
	for entries := strings.Join(hr.Header["X-Forwarded-For"], ","); entries != ""; {
		comma := strings.LastIndexByte(entries, ',')
		forwarded, ok := parseAddress(strings.TrimSpace(entries[comma+1:]))
		named := inNetworks(address, c.TrustedProxies)
		if !ok || !named && (!guess || !isInternal(address)) {
			break
		}
		if !named && !certain && !o.gateway.IsValid() {
			o.gateway = networkOf(address)
		}
		address, certain, entries = forwarded, false, entries[:max(comma, 0)]
	}
	o.client = networkOf(address)
	return o
}

// parseAddress parses an IP address, which can have brackets and a port. An IPv4 address in IPv6 form becomes IPv4.
func parseAddress(text string) (a netip.Addr, ok bool) {
	if rest, bracketed := strings.CutPrefix(text, "["); bracketed {
		text, _, _ = strings.Cut(rest, "]")
	} else if strings.Count(text, ":") == 1 {
		text, _, _ = strings.Cut(text, ":")
	}
	a, err := netip.ParseAddr(text)
	if a = a.WithZone("").Unmap(); nat64.Contains(a) {
		b := a.As16()
		a = netip.AddrFrom4([4]byte(b[12:]))
	}
	return a, err == nil
}

var (
	// nat64 is where a translator in front of an IPv6 network puts all IPv4 clients (RFC 6052).
	nat64 = netip.MustParsePrefix("64:ff9b::/96")
	// podNetworks are not routed on the internet, and Kubernetes clusters use them besides the private networks.
	podNetworks = []netip.Prefix{
		netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("198.18.0.0/15"), netip.MustParsePrefix("240.0.0.0/4"),
	}
)

func isInternal(a netip.Addr) bool {
	return a.IsLoopback() || a.IsPrivate() || a.IsLinkLocalUnicast() || inNetworks(a, podNetworks)
}

func inNetworks(a netip.Addr, networks []netip.Prefix) bool {
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(a) })
}

// networkOf returns an IPv4 address unchanged. For an IPv6 address, it returns the /64 network, because a client can
// choose any address in that network.
func networkOf(a netip.Addr) netip.Addr {
	if a.Is6() {
		return netip.PrefixFrom(a, 64).Masked().Addr()
	}
	return a
}
